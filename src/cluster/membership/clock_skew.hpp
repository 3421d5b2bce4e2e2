/// Estimates a peer's wall clock minus ours, from its heartbeats.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "base/time.hpp"

namespace starling {

class ClockSkew {
 public:
  /// `least_ms`: the clock in a heartbeat minus ours at its arrival. `rtt`: the round trip that it ends.
  void add(std::int64_t least_ms, Duration rtt, Duration rtt_least) {
    // The skew is `least_ms` plus the heartbeat's time on its way, which is a part of the round trip. Usually
    // it is a half. If a packet has waited, as it does for a node that stands still, it can be any part.
    const std::int64_t trip_ms = std::chrono::duration_cast<std::chrono::milliseconds>(rtt).count();
    const bool has_waited = rtt > rtt_least + packet_wait_min;
    const std::int64_t sample_ms =
        has_waited ? std::clamp(ms_, least_ms, least_ms + trip_ms) : least_ms + trip_ms / 2;
    // The estimate is smoothed, but a step of a clock by more than 1 s is followed at once.
    const std::int64_t error_ms = sample_ms - ms_;
    const std::int64_t gain_ms = std::abs(error_ms) < gain_inverse ? std::clamp<std::int64_t>(error_ms, -1, 1)
                                                                   : error_ms / gain_inverse;
    ms_ += std::abs(error_ms) > 1000 ? error_ms : gain_ms;
  }

  std::int64_t ms() const { return ms_; }

  /// True once for each time that the skew grows beyond the bound.
  bool take_warning(std::uint64_t bound_ms) {
    const bool was_beyond = std::exchange(is_beyond_, std::cmp_greater(std::abs(ms_), bound_ms));
    return is_beyond_ && !was_beyond;
  }

 private:
  static constexpr std::int64_t gain_inverse = 8;
  static constexpr Duration packet_wait_min = std::chrono::milliseconds(50);

  std::int64_t ms_ = 0;
  bool is_beyond_ = false;
};

}  // namespace starling
