/// Decides which of two changes came later, although the wall clocks of nodes disagree: a hybrid logical
/// clock.
///
/// With wall clocks alone, the later of two changes may carry the earlier time, and would lose. A hybrid
/// clock never goes below a stamp that it has received. So a node that knows a change gives its next change a
/// higher stamp, whatever its own wall clock says. Only changes that were made without knowledge of each
/// other are ordered by wall clocks, and by origin where these are equal. So the order is total and the same
/// on all nodes, a clock that is set back does no harm, and a stamp can still be read as a time.
///
/// The hard case is a clock that is far ahead, because it is wrong or forged: a stamp of the year 2099 could
/// not be overridden for decades. So a stamp more than 24 hours ahead of the node's own wall clock is
/// refused. A hybrid clock that finds itself that far ahead has followed a wrong wall clock, and starts again
/// from the current one.
///
/// Source: Kulkarni et al., "Logical Physical Clocks" (2014); CockroachDB refuses by the same rule, at 0.5 s.
#pragma once

#include <algorithm>
#include <chrono>
#include <compare>
#include <cstdint>
#include <limits>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace starling {

/// When a change was made, and on which node. Stamps are unique and totally ordered.
struct Stamp {
  std::uint64_t wall_ms = 0;  ///< since the epoch, by the hybrid clock of that node
  std::uint32_t logical = 0;  ///< orders the changes with the same `wall_ms`
  OriginId origin;

  friend auto operator<=>(const Stamp&, const Stamp&) = default;
};

class HybridClock {
 public:
  static constexpr std::uint64_t ahead_ms_max = std::chrono::milliseconds(std::chrono::hours(24)).count();

  explicit HybridClock(OriginId self) : self_(self) {}

  /// True if no node should accept this stamp now.
  static bool is_too_far_ahead(const Stamp& stamp, WallTime wall) {
    return stamp.wall_ms > ms_since_epoch(wall) + ahead_ms_max;
  }

  /// The stamp of a change that is made now: above all stamps that were made or received here.
  Stamp next(WallTime wall) {
    const std::uint64_t now_ms = ms_since_epoch(wall);
    if (last_ms_ > now_ms + ahead_ms_max) last_ms_ = now_ms;  // `logical_` goes on, so no stamp is used twice
    if (now_ms > last_ms_) {
      last_ms_ = now_ms;
      logical_ = 0;
    } else if (logical_ == std::numeric_limits<std::uint32_t>::max()) {
      ++last_ms_;
      logical_ = 0;
    } else {
      ++logical_;
    }
    return Stamp{last_ms_, logical_, self_};
  }

  /// Takes over a stamp that a peer has sent. Returns false, and changes nothing, if it is too far ahead.
  bool hear(const Stamp& stamp, WallTime wall) {
    if (is_too_far_ahead(stamp, wall)) return false;
    if (stamp.wall_ms > last_ms_) {
      last_ms_ = stamp.wall_ms;
      logical_ = stamp.logical;
    } else if (stamp.wall_ms == last_ms_) {
      logical_ = std::max(logical_, stamp.logical);
    }
    return true;
  }

 private:
  OriginId self_;
  std::uint64_t last_ms_ = 0;
  std::uint32_t logical_ = 0;
};

}  // namespace starling
