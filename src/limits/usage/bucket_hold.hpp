/// Lets a few hits of a token bucket wait for the periodic flush, in a cluster that has watchers
/// (`gossip/watchers.hpp`). Otherwise each request would cost a packet for each peer.
///
/// A hit that waits makes the floors of other nodes too high (`token_bucket.hpp`), which would deny requests
/// below the limit. The error is at most the waiting hits, and at most the time that they wait. So every node
/// admits a request that much early. Waiting hits and early requests together are at most an eighth of the
/// burst and one hit.
#pragma once

#include <algorithm>

#include "usage/applied_limits.hpp"
#include "usage/token_bucket.hpp"

namespace starling {

struct BucketHold {
  /// Larger buckets get no more: what saves packets is that the first few hits wait.
  static constexpr Hits burst_max = 56;

  Hits hits = 0;  ///< that may wait on all nodes together
  std::uint64_t early_ms = 0;

  /// All 0 if the flush rule alone decides.
  static BucketHold of(const AppliedLimit& limit, const ClusterState& around) {
    const Bucket& bucket = limit.meter.bucket();
    // Delays and claimed limits must be exact, and calls tell all peers of their end anyway.
    if (around.hold_ms_max == 0 || bucket.delay_ms > 0 || limit.rule->lease_s > 0 ||
        admission_of(limit, around) != Admission::optimistic)
      return {};
    // From this size on, the flush rule lets hits wait without watchers.
    if (bucket.burst / TokenBucket::held_back_divisor >= Hits{4} * around.nodes_count) return {};
    const Ticks excess =
        Ticks{std::min(burst_max, bucket.burst)} * bucket.hit_ticks() / 8 + bucket.hit_ticks();
    // Rounded up, so that it covers all hits that wait.
    const auto early_ms = std::min<std::uint64_t>(around.hold_ms_max, divided_up(excess / 2, bucket.rate));
    const Ticks hits = (excess - Ticks{early_ms} * bucket.rate) / bucket.hit_ticks();
    if (hits <= 0) return {};
    return {.hits = static_cast<Hits>(hits), .early_ms = early_ms};
  }

  /// What the flush rule must take for the rest of the limit, so that the watchers allow `hits` and no more.
  /// They keep the last three hits.
  Hits rest() const { return hits + 4; }
};

}  // namespace starling
