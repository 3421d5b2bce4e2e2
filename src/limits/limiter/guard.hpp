/// Guarded admission (`admission: guarded`): keeps the cluster within a limit although nodes learn of each
/// other's hits with a delay.
///
/// Between regions shares follow the demand (`demand_guard.hpp`). This file has the equal shares of the other
/// cases. Among near nodes they need fewer packets and deny less of a small limit.
///
/// With optimistic admission all nodes see the same remaining budget, and all spend it. What they admit
/// before they receive each other's counts, offered rate x delay, exceeds the limit. So each of N nodes holds
/// the hits that its peers cannot have received yet to its share of the budget, remaining / N. All nodes
/// together then never have more unseen hits than the budget that remains. As the budget shrinks, the shares
/// shrink too, and the rate slows down to what the exchange of counts can follow.
///
/// The hard case is the end, when a share is less than one hit. Then time is divided into slots as long as
/// the peer delay D. In each slot as many nodes as hits remain may admit one request each, if their peers
/// know all that they admitted before.
///
/// Unseen are the hits that are not published, and those published less than D ago. A row per counter keeps
/// two steps of the published count, `settled` and `pending`. A step is D long or a little longer, so a hit
/// counts as unseen for D to 2 D.
///
/// The shares and the number of nodes per slot are the best found in simulations. Larger shares (1.5 and 2
/// times remaining / N) admit 0.1 and 0.4 % too much at 100 times the limit. Half as many nodes per slot deny
/// twice as much for no gain, and twice as many admit 0.1 % too much. Measurements: protocol/accuracy.md.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ids.hpp"
#include "base/row_array.hpp"
#include "limiter/demand_guard.hpp"
#include "usage/applied_limits.hpp"

namespace starling {

/// If limit / N is below this, `admission: guarded` works like `optimistic`: with such a small share it would
/// deny far more hits than it prevents above the limit.
inline constexpr Hits guarded_share_min = 4;

/// True while the nodes that reach each other may use only their share of the limit.
inline bool is_divided(const Rule& rule, const ClusterState& around) {
  return rule.when_isolated == WhenIsolated::share && around.nodes_count < around.known_count;
}

class Guard {
 public:
  explicit Guard(std::size_t counters_max) : rows_(counters_max), by_demand_(counters_max) {}

  /// A rule with `when_isolated: share` must not exceed its limit while the cluster is split, so it is
  /// guarded then too.
  static bool applies(const AppliedLimit& limit, const ClusterState& around) {
    if (is_divided(*limit.rule, around)) return limit.rule->admission != Admission::strict;
    return limit.rule->admission == Admission::guarded &&
           limit.status.limit / std::max(around.nodes_count, 1U) >= guarded_share_min;
  }
  static bool follows_demand(const AppliedLimit& limit, const ClusterState& around);
  /// For a request that fits into the budget. Lowers `judged.spent_at` if this node's share is small.
  bool admits(const AppliedLimit& limit, Judgement& judged, const ClusterState& around,
              const CounterTable& counters);
  void on_counted(const AppliedLimit& limit, const ClusterState& around, const CounterTable& counters) {
    if (limit.rule->when_isolated == WhenIsolated::share) follow(limit.row);  // a split may come at any time
    if (limit.rule->admission == Admission::guarded)
      follows_demand(limit, around) ? by_demand_.follow(limit.row, counters) : follow(limit.row);
  }

  /// A share can shrink after its hits were put off. They would hold this node back until the next flush, so
  /// this has them sent at once.
  static void on_not_counted(const AppliedLimit& limit, const ClusterState& around,
                             const CounterTable& counters, Charges& charges) {
    if (limit.status.denial == Denial::held_back && follows_demand(limit, around) &&
        counters.own_hits(limit.row) > counters.own_published(limit.row))
      charges.add({.counter = limit.row, .limit = 0});
  }

  /// Starts to track this node's count in `counter`. Call it at the first hit.
  void follow(CounterRow counter) { rows_[counter.value].followed = true; }

  /// How many of this node's `own` hits in `counter` its peers may not have received yet. O(1). If the
  /// counter was not tracked, because its rule has only now become guarded, all its hits count as seen.
  Hits unseen(CounterRow counter, Hits own, const ClusterState& around);

  /// Call this when this node's count in `counter` has been sent to every peer. Does nothing if the counter
  /// is not tracked.
  void on_published(CounterRow counter, Hits hits, Instant now);
  /// The same if these `hits` leave this node's count for that of the origin which it continues
  /// (`gossip/succession.hpp`). Here they remain hits of this node.
  void on_moved(CounterRow counter, Hits hits, Instant now);
  /// All hits of this node in a tracked counter: `own`, and those that were moved.
  Hits counted_here(CounterRow counter, Hits own) const {
    return saturating_add(own, rows_[counter.value].moved);
  }
  /// Call this when the counter is removed: its row may be reused for another counter.
  void forget(CounterRow counter);

  struct Spending {
    Hits remaining = 0;  ///< in the merged view; at least `hits`
    Hits unseen = 0;     ///< of this node, which peers may not have received
    Hits hits = 1;       ///< what the request costs
    /// Leaves the second half of each slot unused, so that the hits of the first half reach all nodes before
    /// the next slot. Otherwise the node of the next slot may not know them, and 1 hit in 10,000 is admitted
    /// too much. The price: twice as many false rejections near the end of the limit.
    bool exact = false;
  };
  static bool admits(const Spending& spending, const ClusterState& around);
  /// A node that has counted most of the `used` hits may take more, because its peers hardly use their
  /// shares.
  static bool admits_busiest(const Spending& spending, Hits own, Hits used);

 private:
  struct Row {         // all zeros: not tracked
    Hits settled = 0;  ///< published at least D ago
    Hits pending = 0;  ///< published at `pending_at`
    Hits latest = 0;   ///< published, the last time at `latest_at`
    Hits moved = 0;    ///< published under another origin; included in the three above
    Instant pending_at{};
    Instant latest_at{};
    bool has_pending = false;
    bool followed = false;
  };

  RowArray<Row> rows_;
  DemandGuard by_demand_;
};

}  // namespace starling
