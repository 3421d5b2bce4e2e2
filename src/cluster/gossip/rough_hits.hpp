/// Stores a number of hits in 28 bits: exact up to four million, above that rounded down by at most one in
/// two million. This is enough for a limit when only the distance to it matters.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "base/ids.hpp"

namespace starling {

inline constexpr int rough_hits_bits = 28;
inline constexpr std::uint32_t rough_hits_mask = (1U << rough_hits_bits) - 1;

/// The highest 22 bits of `hits`; the 6 bits above them hold the shift.
constexpr std::uint32_t rough_hits(Hits hits) {
  const int shift = std::max(0, static_cast<int>(std::bit_width(hits)) - 22);
  return static_cast<std::uint32_t>(shift) << 22 | static_cast<std::uint32_t>(hits >> shift);
}
constexpr Hits hits_of_rough(std::uint32_t rough) {
  return Hits{rough & 0x3F'FFFF} << (rough >> 22);
}

}  // namespace starling
