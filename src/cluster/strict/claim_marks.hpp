/// Remembers the counters of which this node has seen a full claim, or has refused a count (`homes.hpp`).
///
/// A mark must never be lost, and callers can be invented without end. So counters share the places of a
/// table of fixed size. A counter that gets the mark of another one only costs more packets.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <vector>

#include "counter/counter_table.hpp"

namespace starling {

class ClaimMarks {
 public:
  /// Marks the counter in its window, in all earlier ones, and in so many later ones.
  void mark(const CounterId& id, std::uint32_t later_windows_count) {
    const std::uint64_t until_s =
        id.window.end_ms() / 1000 + std::uint64_t{later_windows_count} * id.window.length_s;

    std::vector<std::uint32_t>& table = until_s_[table_of(id)];
    table.resize(places_count);
    std::uint32_t& place = table[id.key.value % places_count];
    place = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(until_s, place, UINT32_MAX));
  }

  bool has(const CounterId& id) const {
    const std::vector<std::uint32_t>& table = until_s_[table_of(id)];
    return !table.empty() && table[id.key.value % places_count] >= id.window.end_ms() / 1000;
  }

 private:
  static constexpr std::size_t places_count = std::size_t{1} << 17U;

  /// Windows of similar length share a table, or the marks of a month would stay on those of a second.
  static std::size_t table_of(const CounterId& id) {
    return static_cast<std::size_t>(std::bit_width(id.window.length_s));
  }

  /// Windows that end by this second since the epoch have a mark. A table is empty until its first use.
  std::array<std::vector<std::uint32_t>, 33> until_s_;
};

}  // namespace starling
