/// Guarded admission with shares by demand: each node may have as large a part of the remaining budget on its
/// way to the peers as it has of the caller's hits.
///
/// All nodes see about the same counts, so the shares add up to one without a word on the wire. A node
/// assumes that each peer admits in that proportion to itself, and leaves room for what this peer may have
/// admitted during the time that its counts take to get here. So near peers need less room than far ones.
///
/// Three cases need more:
/// - A new caller has no counts. Every node begins with the same few imaginary ones, so shares are 1 / N.
/// - A caller moves to a node without a share. While the caller is not faster than its limit, any node may go
///   at the pace of the busiest one.
/// - At the end a share is less than one request. It is rounded up for some nodes and down for the others, in
///   turns.
///
/// The constants are the best found with `scripts/simulate-distance`.
#pragma once

#include <cstddef>

#include "base/row_array.hpp"
#include "counter/counter_table.hpp"
#include "limiter/recent_hits.hpp"
#include "usage/cluster_state.hpp"

namespace starling {

class DemandGuard {
 public:
  explicit DemandGuard(std::size_t counters_max) : rows_(counters_max) {}

  /// False within one region, if not all nodes know it, and in long windows, where a component does not tell
  /// whose it is
  /// (`gossip/succession.hpp`).
  static bool applies(const Window& window, const ClusterState& around) {
    return around.distances != nullptr && window.length_s < long_window_s;
  }

  struct Spending {
    CounterId counter;
    CounterRow row;
    Hits limit = 0;
    Hits remaining = 0;  ///< in the merged view; at least `hits`
    Hits hits = 1;
  };
  /// O(N), unless this node has next to nothing on its way.
  bool admits(const Spending& spending, const ClusterState& around, const CounterTable& counters);
  /// Of the last call: this node's share in relation to 1 / N, at most 1. Hits must be published that much
  /// sooner.
  double part() const { return part_; }

  /// Call this after each hit.
  void follow(CounterRow counter, const CounterTable& counters) {
    if (!rows_[counter.value].is_followed()) rows_[counter.value].follow(counters.own_published(counter));
  }
  void on_published(CounterRow counter, Hits hits, Instant now) {
    if (is_followed(counter)) rows_[counter.value].on_published(hits, now, horizon_);
  }
  void forget(CounterRow counter) {
    if (is_followed(counter)) rows_[counter.value] = {};
  }

 private:
  bool is_followed(CounterRow counter) const {
    return horizon_ != Duration{} && counter.value < rows_.size() && rows_[counter.value].is_followed();
  }

  RowArray<RecentHits> rows_;
  Duration horizon_{};  // after this time all peers know a hit; 0: no rule has needed this class
  double part_ = 1;
};

}  // namespace starling
