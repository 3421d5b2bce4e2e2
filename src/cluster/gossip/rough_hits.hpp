/// Stores a number of hits in 27 bits: exact up to four million, above that rounded down by at most one in
/// two million. This is enough for a limit when only the distance to it matters.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "base/ids.hpp"

namespace starling {

inline constexpr int rough_hits_bits = 27;
inline constexpr std::uint32_t rough_hits_mask = (1U << rough_hits_bits) - 1;

/// The highest 22 bits of `hits`; the bits above them hold the shift. As in a floating-point number,
/// the leading 1 needs no bit of its own: it is added to the shift.
constexpr std::uint32_t rough_hits(Hits hits) {
  const int shift = std::max(0, static_cast<int>(std::bit_width(hits)) - 22);
  return (static_cast<std::uint32_t>(shift) << 21) + static_cast<std::uint32_t>(hits >> shift);
}
constexpr Hits hits_of_rough(std::uint32_t rough) {
  const std::uint32_t shift = std::max(rough >> 21, 1U) - 1;
  return Hits{rough - (shift << 21)} << shift;
}

}  // namespace starling
