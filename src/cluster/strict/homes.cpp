#include "strict/homes.hpp"

#include "gossip/rendezvous.hpp"

namespace starling {

// The node that asks.

std::optional<std::size_t> Homes::home_of(const CounterId& id) const {
  const auto weight_of = [&](OriginId node) { return rendezvous_mix(id.key.value ^ node.value); };

  std::optional<std::size_t> home;
  std::uint64_t highest = weight_of(gossip_.origin_id(own_origin));
  for (std::size_t i = 0; i < voters_.all().size(); ++i) {
    const std::uint64_t weight = weight_of(voters_.all()[i].origin);
    if (weight <= highest) continue;
    highest = weight;
    home = i;
  }
  return home;
}

bool Homes::may_ask(const Want& need, const ClusterState& around) const {
  const Account& account = need.account;
  if (view() == 0 || need.needs_all || marks_.has(account.counter)) return false;

  // Between regions, a request has no time for a further round trip.
  if (around.has_far_peer) return false;

  // The strict proofs of these need the floors and the running calls of each peer.
  if (need.is_strict && (account.meter.is_bucket() || account.kind == LimitKind::at_once)) return false;

  if (voters_.silent_count() == 0) return true;
  const auto home = home_of(account.counter);
  return !home || !voters_.all()[*home].is_silent;
}

bool Homes::may_promise(const Want& need) const {
  // The proof of a promised claim relies on the clocks, and that of a strict limit must not.
  return view() != 0 && !need.is_strict && outlives_window(need.account);
}

// Every node.

void Homes::on_full_claim(const Account& account) {
  // Such a grant holds in the next window too, and those hits count in the one after that.
  marks_.mark(account.counter, outlives_window(account) ? 2 : 0);
  promises_.forget(account.counter);
}

void Homes::on_promised_claim(const Account& account, const Promise& promise, WallTime wall) {
  // This node may be the home by the next window, so it keeps the promise in any case.
  if (promises_.add(account.counter, promise, wall))
    marks_.mark(account.counter, 0);
  else
    on_full_claim(account);
}

void Homes::on_refused_count(const CounterId& id) {
  // This node's total would lack these hits, in a sliding counter also in the next window. Slices add none.
  if (id.label.kind() != RowKind::slice) marks_.mark(id, 1);
}

// The home.

wire::Ceiling Homes::on_short_claim(const Account& account, const Promise& promise, std::uint64_t view,
                                    const ClusterState& around, Effects& effects) {
  // An asker that was silent has missed the full claim, and so lacks the mark.
  if (view != settling_.view() || marks_.has(account.counter)) return refusal;

  if (!settling_.is_settled()) {
    settling_.ask(around.now, effects);
    return refusal;
  }

  if (may_lack_hits(account.counter, around) || !promises_.add(account.counter, promise, around.wall))
    return refusal;
  return promises_.total(account);
}

bool Homes::may_lack_hits(const CounterId& id, const ClusterState& around) const {
  return around.may_lack_counts || gossip_.catch_up().lacks_counts() || counters_.room().is_crowded() ||
         !counters_.retention().accepts(id.window, around.wall);
}

}  // namespace starling
