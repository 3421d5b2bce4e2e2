/// An array with an element for each row of the counter table. It starts as all zeros, and never moves.
///
/// The table uses its lowest rows first, and the last third of them only if it is full of both counters and
/// slices (`counter/table_room.hpp`). So that third takes no address space until its first use.
///
/// Errors: std::bad_alloc, if the system does not grant the address space.
#pragma once

#include <cstddef>
#include <optional>

#include "base/check.hpp"
#include "base/zeroed_array.hpp"

namespace starling {

/// A `Row` of zero bytes must be a valid unused row.
template <class Row>
class RowArray {
 public:
  explicit RowArray(std::size_t size) : size_(size), first_(size - size / 3) {}

  std::size_t size() const { return size_; }
  Row& operator[](std::size_t at) { return at < first_.size() ? first_[at] : in_last_third(at); }
  /// This reserves nothing, so that a lookup calls no function.
  const Row& operator[](std::size_t at) const {
    if (at < first_.size()) [[likely]]
      return first_[at];
    STARLING_CHECK(at < size_);
    return last_third_ ? (*last_third_)[at - first_.size()] : unused_;
  }
  /// Takes any number.
  void prefetch(std::size_t at) const { first_.prefetch(at); }

 private:
  [[gnu::cold, gnu::noinline]] Row& in_last_third(std::size_t at) {
    STARLING_CHECK(at < size_);
    if (!last_third_) last_third_.emplace(size_ - first_.size());
    return (*last_third_)[at - first_.size()];
  }

  static inline const Row unused_{};

  std::size_t size_;
  ZeroedArray<Row> first_;
  std::optional<ZeroedArray<Row>> last_third_;
};

}  // namespace starling
