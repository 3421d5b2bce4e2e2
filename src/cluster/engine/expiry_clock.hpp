/// Provides the wall clock by which windows expire: the slowest one of the last five seconds.
///
/// Operators and NTP step wall clocks forward and back. If a step forward dropped the windows that seem to be
/// over, this node would count in them again from 0 after the step back, under the same origin. Peers keep
/// the larger of two counts, so they would miss these hits. So a faster clock is believed only after a while,
/// and a slower one at once. Keeping counts too long does no harm.
///
/// A clock that is wrong for longer than that does drop windows. If it is then set back by more than a
/// window's retention (its length and one second after its end), the counts of this window are gone.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/time.hpp"

namespace starling {

class ExpiryClock {
 public:
  /// The time that decides which windows are over. Call at least once a second.
  WallTime at(Instant now, WallTime wall) {
    const auto now_ms = std::chrono::duration_cast<WallClock::duration>(now.time_since_epoch());
    const WallClock::duration ahead = wall.time_since_epoch() - now_ms;
    const std::int64_t second = std::chrono::duration_cast<std::chrono::seconds>(now_ms).count();
    Slowest& current = last_[static_cast<std::size_t>(second) % last_.size()];
    current =
        current.second == second ? Slowest{second, std::min(current.ahead, ahead)} : Slowest{second, ahead};
    WallClock::duration slowest = ahead;
    for (const Slowest& seen : last_)
      if (second - seen.second < static_cast<std::int64_t>(last_.size()))
        slowest = std::min(slowest, seen.ahead);
    return WallTime(now_ms + slowest);
  }

 private:
  /// How far the wall clock was ahead of the monotonic clock in one second, at least.
  struct Slowest {
    std::int64_t second = -1'000'000;
    WallClock::duration ahead{};
  };
  std::array<Slowest, 6> last_{};  // five whole seconds and the current one
};

}  // namespace starling
