/// Determines D, the peer delay: how long a hit may be on its way to the peers. Guarded admission divides
/// time into slots of this length and assigns them to nodes. So all nodes must use the same D, and it must
/// change rarely.
///
/// For one peer, D is about twice the one-way delay plus the time that a flush may wait. That is one round
/// trip, which heartbeats measure, plus the coalescing time. The median of the last nine round trips is used,
/// without any deviation added. The reason is that D is the maximum over all links, and of the 9,900 links
/// between a hundred nodes some have always just seen slow packets. If one packet in a hundred is slow, a
/// median is wrong on one link in 10^8, and a mean with deviations on hundreds. The safety margin is in the
/// factor of two and in rounding up to a power of two.
///
/// Each heartbeat reports the largest D that its sender has measured itself, never one that it has received.
/// So a value that no node measures any more disappears with the next heartbeats. Every node uses the maximum
/// of its own value and those of its live peers. The hysteresis is in the measured value: it rises at once,
/// and falls only when the measurements were well below it for a while. So nodes that receive the same
/// heartbeats agree, no matter how long each has been running.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace starling {

inline constexpr Duration peer_delay_min = std::chrono::milliseconds(1);
inline constexpr Duration peer_delay_max = std::chrono::milliseconds(64);

/// Rounds up to the next power of two in milliseconds, within the bounds.
Duration rounded_peer_delay(Duration delay);

/// The last round trips to one peer.
class RoundTrips {
 public:
  void add(Duration rtt);
  /// The median of the last nine; nullopt before there are three.
  std::optional<Duration> typical() const { return typical_; }

 private:
  static constexpr std::size_t samples_max = 9;
  static constexpr std::size_t samples_min = 3;
  std::array<Duration, samples_max> samples_{};
  std::size_t samples_count_ = 0;
  std::size_t next_ = 0;
  std::optional<Duration> typical_;
};

/// The delay that this node reports as measured.
class MeasuredDelay {
 public:
  /// `largest`: the maximum over all live peers, coalescing time included.
  void update(Duration largest, Instant now);
  Duration value() const { return value_; }

 private:
  Duration value_ = peer_delay_min;
  Instant high_until_{};  ///< when the delay was last not well below `value_`
};

}  // namespace starling
