/// Keeps a node with a fast clock from taking all that an empty bucket gains.
///
/// Under overload that node sees each new token first, so the clients of all others would get nothing. A node
/// that has denied while its peers counted twice its share therefore gets a *turn*: it admits one request on
/// credit. The bucket pays that back before any node admits the next one.
///
/// A bucket whose last token is claimed gives no credit. There the fast node *yields*: once it has denied the
/// caller, it leaves the tokens that the slowest node does not see yet, and lets its clients come back when
/// all nodes see them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/random.hpp"
#include "usage/applied_limits.hpp"

namespace starling {

class Turns {
 public:
  /// True if the request may pass although the bucket is empty.
  bool has_turn(const AppliedLimit& limit, const Balance& balance, const ClusterState& around) const {
    const Hits cost = limit.status.hits;
    const Hits burst = limit.status.limit;
    // Costs that are reported later would make each turn the reason for the next ones.
    if (rows_.empty() || !applies(limit, around) || cost == 0 || balance.used() > burst + burst / 8)
      return false;
    const Row& row = rows_[place_of(limit.counter)];
    return row.is_about(limit.counter) && row.missed >= 2 * cost * around.nodes_count;
  }

  /// True if the request must wait although it fits.
  bool yields(const AppliedLimit& limit, const Balance& balance, const ClusterState& around) const {
    if (rows_.empty() || !is_raced_for(limit, around) || limit.has_cost) return false;
    const Bucket& bucket = limit.meter.bucket();
    const auto unseen = static_cast<Hits>(Ticks{lead_ms(limit, around)} * bucket.rate / bucket.hit_ticks());
    return balance.counted() > saturating_sub(limit.used_max(bucket.burst), unseen) &&
           rows_[place_of(limit.counter)].is_about(limit.counter);
  }

  /// What a denied client waits beyond the time at which this node has room. It has a random part, or the
  /// same worker would always be first.
  static std::uint64_t further_wait_ms(const AppliedLimit& limit, const ClusterState& around) {
    if (!is_raced_for(limit, around)) return 0;
    const std::uint64_t spread_ms = std::min(limit.meter.bucket().ms_for(limit.needed()) / 4, spread_ms_max);
    Random random(static_cast<std::uint64_t>(around.now.time_since_epoch().count()) + around.rank);
    return lead_ms(limit, around) + random.below(spread_ms + 1);
  }

  /// Call for each judged bucket.
  void on_decided(const AppliedLimit& limit, const ClusterState& around, const CounterTable& counters) {
    const bool is_raced = is_raced_for(limit, around);
    if (limit.status.allowed && !is_raced) on_passed(limit.counter);
    if (!limit.status.allowed && (is_raced || applies(limit, around))) on_denied(limit.counter, counters);
  }

 private:
  static constexpr std::uint64_t spread_ms_max = 16;  // well above the error of a measured clock

  /// A confirmed bucket that refills fast makes no claim when it is empty, so it needs turns.
  static bool claims_last_token(const AppliedLimit& limit, const ClusterState& around) {
    const Admission admission = admission_of(limit, around);
    return admission == Admission::strict ||
           (admission == Admission::confirmed && limit.regained_at_once() == 0);
  }
  static bool is_raced_for(const AppliedLimit& limit, const ClusterState& around) {
    return limit.meter.is_bucket() && around.nodes_count > 1 && claims_last_token(limit, around);
  }
  /// A clock that is more wrong than the manual allows must not stop the other nodes.
  static std::uint64_t lead_ms(const AppliedLimit& limit, const ClusterState& around) {
    return std::min<std::uint64_t>(around.clock_lead_ms, limit.span_ms() / 10);
  }
  /// Turns would break an exact limit, and the even spacing of a delay.
  static bool applies(const AppliedLimit& limit, const ClusterState& around) {
    return around.nodes_count > 1 && !claims_last_token(limit, around) && limit.meter.bucket().delay_ms == 0;
  }
  void on_denied(const CounterId& id, const CounterTable& counters) {
    const auto by_peers = [&](const CounterId& each) {
      const CounterTable::Own own = counters.own(counters.find(each));
      return own.value - own.hits;
    };
    rows_.resize(rows_count);
    Row& row = rows_[place_of(id)];
    const Hits seen = by_peers(id);
    const Hits since = saturating_sub(seen + (row.counter == id ? 0 : by_peers(id.previous())), row.seen);
    row = {.counter = id, .seen = seen, .missed = row.is_about(id) ? row.missed + since : 0};
  }
  void on_passed(const CounterId& id) {
    if (!rows_.empty() && rows_[place_of(id)].is_about(id)) rows_[place_of(id)] = {};
  }

  /// Callers with the same place displace each other, and only wait longer for their turns.
  static constexpr std::size_t rows_count = 4096;
  struct Row {
    CounterId counter;
    Hits seen = 0;    // the hits of peers in it, at the last denial
    Hits missed = 0;  // their hits since the first denial

    bool is_about(const CounterId& id) const { return counter == id || counter == id.previous(); }
  };
  static std::size_t place_of(const CounterId& id) { return id.key.value % rows_count; }

  std::vector<Row> rows_;
};

}  // namespace starling
