// A file of saved counts. The first byte decides what follows: the bytes after the first line of a file, or
// records with correct check values, which the engine must survive. It also decides whether one bit of the
// file is wrong.
#include "node/saved_file.hpp"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "engine/engine.hpp"
#include "target.hpp"

namespace starling::fuzz::saved_file_target {

namespace {

constexpr std::string_view first_line = "starling counts 1\n";

void put(int file, const void* bytes, std::size_t count) {
  REQUIRE_THAT(::write(file, bytes, count) == static_cast<ssize_t>(count));
}

void flip_bit(int file, std::size_t bit) {
  unsigned char byte = 0;
  REQUIRE_THAT(::pread(file, &byte, 1, static_cast<off_t>(bit / 8)) == 1);
  byte ^= static_cast<unsigned char>(1U << (bit % 8));
  REQUIRE_THAT(::pwrite(file, &byte, 1, static_cast<off_t>(bit / 8)) == 1);
}

}  // namespace

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  if (bytes_count == 0) return 0;
  const bool has_records = (*data & 1U) != 0;
  const std::span<const std::byte> rest(reinterpret_cast<const std::byte*>(data + 1), bytes_count - 1);
  const int file = ::memfd_create("counts", 0);
  REQUIRE_THAT(file >= 0);
  put(file, first_line.data(), first_line.size());
  std::vector<std::byte> framed;
  std::size_t records = 0;
  if (has_records) {
    // Each record is as long as its first byte says.
    for (auto left = rest; !left.empty();) {
      const std::size_t size =
          std::min<std::size_t>(left.size(), 1 + std::to_integer<std::size_t>(left[0]) * 4);
      append_saved_record(framed, left.first(size));
      if (!std::string_view(reinterpret_cast<const char*>(left.data()), size).starts_with("WILL")) ++records;
      left = left.subspan(size);
    }
    put(file, framed.data(), framed.size());
  } else {
    put(file, rest.data(), rest.size());
  }
  const bool is_damaged = (*data & 2U) != 0 && !rest.empty();
  const std::size_t file_bytes = first_line.size() + (has_records ? framed.size() : rest.size());
  if (is_damaged)
    flip_bit(file, (std::size_t{data[bytes_count - 2]} << 8U | data[bytes_count - 1]) % (8 * file_bytes));
  EngineOptions options;
  options.origin = OriginId{7};
  options.counters_max = 64;
  options.components_max = 128;
  Engine engine(options, RuleSet::built_in(), Instant(std::chrono::hours(1)));
  std::size_t seen = 0;
  const SavedRead read =
      read_saved_file(fmt::format("/proc/self/fd/{}", file), [&](std::span<const std::byte> record) {
        ++seen;
        (void)engine.saver().restore(record, Instant(std::chrono::hours(1)),
                                     WallTime(std::chrono::hours(500'000)));
        engine.saver().inherit(record);
      });
  ::close(file);
  REQUIRE_THAT(read.last_begins <= read.size && read.size <= file_bytes);
  REQUIRE_THAT(engine.sizes().counters <= options.counters_max);
  if (has_records && is_damaged)
    REQUIRE_THAT(read.end == SavedRead::End::damaged && seen <= records && seen + 1 >= records);
  if (has_records && !is_damaged) REQUIRE_THAT(read.end == SavedRead::End::whole && seen == records);
  return 0;
}

const Target registered("saved_file", try_input);

}  // namespace starling::fuzz::saved_file_target
