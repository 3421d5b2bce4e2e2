#include "strict/refills.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void Refills::on_admitted(const Want& need, bool can_wait, const ClusterState& around) {
  // A refill costs a packet to and from each peer, and most callers never come back to this node. So a caller
  // with fewer requests than there are nodes gets none.
  const bool is_rare = can_wait && counters_.value(need.account.counter) / need.hits < around.nodes_count;
  if (is_rare) return;

  const Hits refill = amount_after(need, around);
  if (refill == 0) return;
  const bool has_home = can_wait && (homes_.may_ask(need, around) || homes_.may_promise(need));
  if (!has_home || is_cheaper_than_home(need, refill, around)) plan(need, refill);
}

void Refills::on_unproved(const Want& need, const ClusterState& around) {
  plan(need, amount_after(need, around) + need.hits);
}

void Refills::add_to(Wants& wants, std::size_t wants_max, const ClusterState& around) {
  for (auto& [key, want] : wants) {
    const Hits refill = claims_.is_claimed(want.account) ? 0 : amount_after(want, around);
    if (homes_.may_promise(want) && !is_cheaper_than_home(want, refill, around))
      want.way = Way::promised;
    else
      want.hits += refill;
  }

  for (const auto& refill : std::exchange(planned_, {}))
    if (wants.size() < wants_max) wants.insert(refill);
}

/// By how much the allowance should grow after `need` is spent.
Hits Refills::amount_after(const Want& need, const ClusterState& around) const {
  // The target is half of this node's part of the room. The last 1/32 of a limit goes only to requests that
  // wait, because collecting it from allowances would take more round trips.
  const Hits used = usage_.balance(need.account, around, counters_).counted() + need.hits;
  const Hits room = saturating_sub(need.account.limit, used + need.account.limit / 32);
  const Hits target = room / 2 / around.nodes_count;

  // Half of the target is still enough.
  const Hits left = saturating_sub(allowances_.of(need.account), need.hits);
  return 2 * left >= target || allowances_.full(need.account) ? 0 : target - left;
}

/// A refill asks all peers, and takes the counter from its home. That pays only if it will serve as many
/// requests as there are nodes. So it must cover them, and this node must have seen as many of the caller.
bool Refills::is_cheaper_than_home(const Want& need, Hits refill, const ClusterState& around) const {
  const CounterId& id = need.account.counter;
  const Hits seen = allowances_.own_share(id) + allowances_.own_share(id.previous());
  return std::min(refill, seen) / need.hits >= around.nodes_count;
}

void Refills::plan(const Want& need, Hits hits) {
  if (hits < need.hits) return;  // It would not cover another such request.

  const bool can_be_granted = prover_.can_ask_a_peer() && !(need.needs_all && prover_.may_miss_hits());
  if (!can_be_granted || planned_.size() >= planned_max || claims_.is_claimed(need.account)) return;
  planned_[strict_key(need.account)] = {
      .account = need.account, .hits = hits, .needs_all = need.needs_all, .is_strict = need.is_strict};
}

}  // namespace starling
