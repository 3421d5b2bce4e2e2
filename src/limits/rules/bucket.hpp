/// The rate and the size of a token bucket, and what follows from them. `usage/token_bucket.hpp` counts in
/// it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.hpp"

namespace starling {

/// One scale for hits and time, so that nothing is rounded: a hit is `per` in milliseconds, a millisecond is
/// `rate`.
__extension__ using Ticks = __int128;

/// `amount` is not negative. Nearly all amounts fit into 64 bits, where a division is one instruction.
constexpr std::uint64_t divided_up(Ticks amount, std::uint64_t divisor) {
  const Ticks raised = amount + divisor - 1;
  return raised <= hits_max ? static_cast<std::uint64_t>(raised) / divisor
                            : static_cast<std::uint64_t>(std::min<Ticks>(raised / divisor, hits_max / 4));
}

struct Bucket {
  /// Clocks have milliseconds, and those of the nodes differ.
  static constexpr std::uint64_t fill_ms_min = 10;
  /// Its window must stay below `long_window_s`, where shares are added up. That would ruin a floor.
  static constexpr std::uint64_t fill_ms_max = std::uint64_t{12} * 3600 * 1000;
  /// Of rate and burst. The hits of a window then fit into a share.
  static constexpr Hits amount_max = 1'000'000'000'000;

  Hits rate = 0;   ///< hits in `per_s`
  Hits burst = 0;  ///< 0: this is no bucket
  std::uint32_t per_s = 1;
  std::uint32_t delay_ms = 0;

  constexpr std::uint64_t hit_ticks() const { return std::uint64_t{per_s} * 1000; }
  /// Until it has gained so many hits.
  constexpr std::uint64_t ms_for(Hits hits) const { return divided_up(Ticks{hits} * hit_ticks(), rate); }
  /// From its deepest level, with all requests that may wait, until it is full.
  constexpr std::uint64_t fill_ms() const { return ms_for(burst) + delay_ms; }
  /// The length of the windows in which its counts travel. Two of them hold a debt of one more burst.
  constexpr std::uint32_t window_s() const {
    return static_cast<std::uint32_t>((2 * fill_ms() + 999) / 1000);
  }
  constexpr bool is_valid() const {
    return rate > 0 && burst > 0 && std::max(rate, burst) <= amount_max && fill_ms() >= fill_ms_min &&
           fill_ms() <= fill_ms_max;
  }
  /// In the keys of its counters, because a floor means nothing to another bucket. It must never change.
  constexpr std::uint64_t digest() const {
    return (rate * 0x9E37'79B9'7F4A'7C15 + burst * 0xC2B2'AE3D'27D4'EB4F +
            (std::uint64_t{per_s} << 32U | delay_ms)) |
           std::uint64_t{1} << 63U;
  }

  friend constexpr bool operator==(const Bucket&, const Bucket&) = default;
};

}  // namespace starling
