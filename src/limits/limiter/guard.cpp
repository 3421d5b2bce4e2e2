#include "limiter/guard.hpp"

#include <algorithm>

namespace starling {

bool Guard::follows_demand(const AppliedLimit& limit, const ClusterState& around) {
  return has_window(limit.status.kind()) && !is_divided(*limit.rule, around) &&
         DemandGuard::applies(limit.counter.window, around);
}

bool Guard::admits(const AppliedLimit& limit, Judgement& judged, const ClusterState& around,
                   const CounterTable& counters) {
  const LimitStatus& status = limit.status;
  const Hits remaining = judged.budget - judged.balance.counted();
  if (follows_demand(limit, around)) {
    const DemandGuard::Spending spending{limit.counter, limit.row, status.limit, remaining, status.hits};
    const bool is_admitted = by_demand_.admits(spending, around, counters);
    // The flush rule reckons with equal shares. A smaller one must not be used up by hits that wait.
    const auto lacking = static_cast<Hits>((1 - by_demand_.part()) * static_cast<double>(remaining));
    judged.spent_at = saturating_sub(judged.spent_at, lacking);
    return is_admitted;
  }
  const Hits own = counters.own_hits(limit.row);
  const Spending spending{.remaining = remaining,
                          .unseen = counters.has_own(limit.row) ? unseen(limit.row, own, around) : 0,
                          .hits = status.hits,
                          .exact = is_divided(*limit.rule, around)};
  if (admits(spending, around)) return true;
  return has_window(status.kind()) && counters.has_own(limit.row) &&
         admits_busiest(spending, counted_here(limit.row, own), judged.balance.used());
}

Hits Guard::unseen(CounterRow counter, Hits own, const ClusterState& around) {
  if (counter == no_counter_row) return 0;
  Row& known = rows_[counter.value];
  if (!known.followed) known = Row{.settled = own, .pending = own, .latest = own, .followed = true};
  // The peer delay has a maximum, which far regions exceed.
  const Duration round_trip = around.distances == nullptr ? Duration{} : 2 * around.distances->farthest;
  const Instant seen_until = around.now - std::max(around.peer_delay, round_trip);
  if (known.has_pending && known.pending_at <= seen_until) {
    known.settled = known.pending;
    known.pending = known.latest;
    known.pending_at = known.latest_at;
    known.has_pending = known.latest > known.settled;
    if (known.has_pending && known.pending_at <= seen_until) {
      known.settled = known.latest;
      known.has_pending = false;
    }
  }
  return saturating_sub(counted_here(counter, own), known.settled);
}

void Guard::on_published(CounterRow counter, Hits hits, Instant now) {
  by_demand_.on_published(counter, hits, now);
  if (counter.value >= rows_.size() || !rows_[counter.value].followed) return;
  Row& known = rows_[counter.value];
  known.latest = counted_here(counter, hits);
  known.latest_at = now;
  if (known.has_pending) return;
  known.has_pending = true;
  known.pending = known.latest;
  known.pending_at = now;
}

void Guard::on_moved(CounterRow counter, Hits hits, Instant now) {
  if (counter.value >= rows_.size() || !rows_[counter.value].followed) return;
  on_published(counter, hits, now);
  rows_[counter.value].moved = counted_here(counter, hits);
}

void Guard::forget(CounterRow counter) {
  by_demand_.forget(counter);
  if (counter.value < rows_.size() && rows_[counter.value].followed) rows_[counter.value] = Row{};
}

bool Guard::admits_busiest(const Spending& spending, Hits own, Hits used) {
  // Its unseen hits prove nothing: each node has some that the others have not counted.
  const auto known = static_cast<double>(saturating_sub(std::min(own, used), spending.unseen));
  const double part = known / (static_cast<double>(saturating_sub(used, spending.unseen)) + 1);
  // A few hits are no proof either: a burst on all nodes may follow them.
  if (4 * (static_cast<double>(spending.unseen) + static_cast<double>(spending.hits)) > known) return false;
  // Squared, because the peers keep their shares.
  return !spending.exact && part > 0.75 &&
         (1 - part) * static_cast<double>(spending.unseen) + static_cast<double>(spending.hits) <=
             part * part * static_cast<double>(spending.remaining);
}

bool Guard::admits(const Spending& spending, const ClusterState& around) {
  const auto& [remaining, unseen, hits, exact] = spending;
  const Hits nodes = std::max(around.nodes_count, 1U);
  if (nodes == 1) return true;
  if (saturating_add(unseen, hits) <= remaining / nodes) return true;
  if (unseen != 0) return false;
  const auto delay_ms = std::chrono::duration_cast<std::chrono::milliseconds>(around.peer_delay).count();
  const auto slot_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(delay_ms, 2));
  const std::uint64_t slot = ms_since_epoch(around.wall) / slot_ms;
  if (exact && ms_since_epoch(around.wall) % slot_ms >= slot_ms / 2) return false;
  // Each slot belongs to as many nodes as hits remain, and the next slot to the nodes after them.
  const Hits turns = std::clamp<Hits>(remaining / std::max<Hits>(hits, 1), 1, nodes);
  return (around.rank + nodes - slot * turns % nodes) % nodes < turns;
}

}  // namespace starling
