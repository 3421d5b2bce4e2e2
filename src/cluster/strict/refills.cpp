#include "strict/refills.hpp"

#include <utility>

namespace starling {

void Refills::on_admitted(const Want& need, bool can_wait, const ClusterState& around) {
  // A refill costs a packet to and from each peer, and most callers never come back to this node. So a caller
  // with fewer requests than there are nodes gets none.
  const bool is_rare = can_wait && counters_.value(need.account.counter) / need.hits < around.nodes_count;
  if (!is_rare) plan(need, amount_after(need, around));
}

void Refills::on_unproved(const Want& need, const ClusterState& around) {
  plan(need, amount_after(need, around) + need.hits);
}

void Refills::add_to(Wants& wants, std::size_t wants_max, const ClusterState& around) {
  for (auto& [key, want] : wants)
    if (!claims_.is_claimed(want.account)) want.hits += amount_after(want, around);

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

void Refills::plan(const Want& need, Hits hits) {
  if (hits < need.hits) return;  // It would not cover another such request.

  const bool can_be_granted = prover_.can_ask_a_peer() && !(need.needs_all && prover_.may_miss_hits());
  if (!can_be_granted || planned_.size() >= planned_max || claims_.is_claimed(need.account)) return;
  planned_[strict_key(need.account)] = {.account = need.account, .hits = hits, .needs_all = need.needs_all};
}

}  // namespace starling
