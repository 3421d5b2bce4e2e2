/// The ban of one caller under one rule, as one number of which the largest applies.
///
/// From its highest bits: how often it was lifted, its end, and its step. So a lift beats all bans before it,
/// no node can shorten a ban, and parallel denials write the same step. It is kept in windows of a day, so a
/// caller's steps are forgotten one to two days after its last ban began.
#pragma once

#include <algorithm>
#include <cstdint>

#include "counter/counter_table.hpp"

namespace starling {

struct Ban {
  static constexpr std::uint64_t lifts_max = 0xFFF;
  static constexpr std::uint64_t ends_s_max = (std::uint64_t{1} << 33U) - 1;

  std::uint64_t lifts = 0;
  std::uint64_t ends_s = 0;  ///< since the epoch; no further ban begins before that
  std::uint32_t step = 0;    ///< from 1; 0: never banned, or lifted

  /// `id`: in the current window.
  static Ban read(const CounterId& id, const CounterTable& counters) {
    const Hits bits = std::max(counters.largest_share(id), counters.largest_share(id.previous()));
    return {.lifts = bits >> 36U,
            .ends_s = bits >> 3U & ends_s_max,
            .step = static_cast<std::uint32_t>(bits & 7U)};
  }
  Hits bits() const { return lifts << 36U | std::min(ends_s, ends_s_max) << 3U | step; }

  /// 0 if the caller is not banned.
  std::uint64_t left_ms(WallTime wall) const {
    return step == 0 ? 0 : saturating_sub(ends_s * 1000, ms_since_epoch(wall));
  }
};

}  // namespace starling
