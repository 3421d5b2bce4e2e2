/// An array of fixed size that starts as all zeros and takes memory only where it is written.
///
/// The system zeroes each page at its first access. So a table can have its maximum size from the start,
/// without stalls for growing and without the memory of a full table. That maximum may be above the memory of
/// the machine, which `calloc` would refuse.
///
/// Errors: std::bad_alloc, if the system does not grant that much memory.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <type_traits>

#include "base/check.hpp"
#include "base/prefetch.hpp"

// LeakSanitizer looks for pointers in a mapping only if it is told to. Fuzzers ask it while tables live.
#ifdef __has_feature
#if __has_feature(address_sanitizer)
#include <sanitizer/lsan_interface.h>
#define STARLING_LEAK_ROOT(verb, begin, bytes) __lsan_##verb##_root_region(begin, bytes)
#endif
#endif
#ifndef STARLING_LEAK_ROOT
#define STARLING_LEAK_ROOT(verb, begin, bytes) (void)0
#endif

namespace starling {

/// A `Row` of zero bytes must be a valid unused row.
template <class Row>
class ZeroedArray {
  static_assert(std::is_trivially_copyable_v<Row> && std::is_trivially_destructible_v<Row>);

 public:
  explicit ZeroedArray(std::size_t size) : size_(size) {
    if (size >= SIZE_MAX / sizeof(Row) - 1) throw std::bad_alloc();
    const std::size_t bytes = bytes_for(size);
    void* memory =
        mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) throw std::bad_alloc();
    rows_ = {static_cast<Row*>(memory), Unmap{bytes}};
    STARLING_LEAK_ROOT(register, memory, bytes);
  }

  std::size_t size() const { return size_; }
  Row& operator[](std::size_t at) {
    STARLING_CHECK(at < size_);
    return rows_.get()[at];
  }
  const Row& operator[](std::size_t at) const {
    STARLING_CHECK(at < size_);
    return rows_.get()[at];
  }
  /// Frees the memory behind the first `size` rows, which are kept.
  void shrink(std::size_t size) {
    STARLING_CHECK(size <= size_);
    std::size_t& bytes = rows_.get_deleter().bytes;
    if (mremap(rows_.get(), bytes, bytes_for(size), 0) == MAP_FAILED) return;  // then all rows are kept
    STARLING_LEAK_ROOT(unregister, rows_.get(), bytes);
    bytes = bytes_for(size);
    STARLING_LEAK_ROOT(register, rows_.get(), bytes);
    size_ = size;
  }
  /// Prefetches a row for writing, if it exists.
  void prefetch(std::size_t at) const {
    if (at < size_) prefetch_at(rows_.get() + at);
  }

 private:
  struct Unmap {
    std::size_t bytes;
    void operator()(Row* rows) const {
      STARLING_LEAK_ROOT(unregister, rows, bytes);
      munmap(rows, bytes);
    }
  };
  /// A mapping cannot be empty.
  static std::size_t bytes_for(std::size_t size) { return size == 0 ? 1 : size * sizeof(Row); }

  std::unique_ptr<Row, Unmap> rows_{nullptr, Unmap{0}};
  std::size_t size_;
};

}  // namespace starling
