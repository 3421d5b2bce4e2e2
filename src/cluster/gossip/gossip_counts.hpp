/// What gossip reports to the status and the metrics.
#pragma once

#include <cstddef>
#include <cstdint>

namespace starling {

/// How full the queues are.
struct GossipSizes {
  std::size_t streams = 0;
  std::size_t in_flight_most = 0;  ///< unacknowledged deltas of the peer that has most of them
  std::size_t waiting = 0;         ///< entries in the publish queue
};

/// What was sent and received, and why, since the start.
struct GossipCounts {
  std::uint64_t entries_sent = 0;  ///< entries in deltas, repeated ones included
  std::uint64_t entries_received = 0;
  /// Flushes because a limit was near.
  std::uint64_t urgent_flushes = 0;
  std::uint64_t lazy_flushes = 0;  ///< periodic flushes
  std::uint64_t refetches = 0;     ///< attempts to get what a full table has refused
};

}  // namespace starling
