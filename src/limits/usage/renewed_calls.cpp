#include "usage/renewed_calls.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace starling {

// A call begins, and is renewed.

void RenewedCalls::begin(const Lease& lease, std::vector<Account> slots, Instant now) {
  const LeaseMark mark(hash_, lease.lender, lease.number);
  calls_.emplace(key_of(lease),
                 Call{.slots = std::move(slots), .mark = mark, .lapses_at = now + lapse_after});

  Watched& watched = watched_[mark.key];
  watched = {.lender = lease.lender,
             .first = lease.number - lease.number % LeaseMark::calls_count,
             .held = watched.held | mark.bit};
}

void RenewedCalls::renew(const Lease& lease, const ClusterState& cluster, CounterTable& counters) {
  STARLING_CHECK(!lease.renewed_slots.empty());
  ++totals_.renewals;
  const CounterKey key = key_of(lease);
  if (!calls_.contains(key)) {
    if (is_full()) return;
    begin(lease, {}, cluster.now);
  }

  Call& call = calls_.at(key);
  call.lapses_at = cluster.now + lapse_after;
  const bool held_none = call.slots.empty();
  count_slots(lease, call, cluster, counters);

  // If a full table has refused all slots, the former holder should keep them for as long as it can.
  if (held_none && !call.slots.empty()) tell_former_holder(key, call, cluster.wall, counters);
}

Account RenewedCalls::account_of(const LeasedSlot& slot, WallTime wall) const {
  // Nodes that have started after an edit of `lease` read only the windows of the new length.
  const auto present = leases_s_.find(slot.rule);
  const std::uint32_t lease_s =
      present != leases_s_.end() && present->second > 0 ? present->second : slot.lease_s;
  return {.counter = call_counter(hash_, {slot.caller, slot.rule}, RowKind::calls_begun,
                                  call_window_at(wall, lease_s)),
          .kind = LimitKind::at_once,
          .holder = {.caller = slot.caller, .lease_s = lease_s, .rule = slot.rule}};
}

/// Nodes read only two windows of calls, so a slot moves into each new one.
void RenewedCalls::count_slots(const Lease& lease, Call& call, const ClusterState& cluster,
                               CounterTable& counters) {
  for (const LeasedSlot& leased : lease.renewed_slots) {
    const Account slot = account_of(leased, cluster.wall);
    const auto former =
        std::ranges::find(call.slots, slot.counter.key, [](const Account& held) { return held.counter.key; });
    if (former != call.slots.end() && former->counter == slot.counter) continue;

    // The call runs already, so it counts even above the limit.
    if (!usage_.charges().raise(slot.counter, 1, 0, cluster.wall, counters)) continue;
    (void)counters.add_own(ended_of(slot.counter), 0, cluster.wall);

    if (former == call.slots.end())
      call.slots.push_back(slot);
    else
      free_slot(std::exchange(*former, slot), cluster, counters);
  }
}

void RenewedCalls::tell_former_holder(CounterKey key, Call& call, WallTime wall, CounterTable& counters) {
  // The former holder's clock may be ahead, and the new time must still be the latest.
  const CounterId news = lease_mark_in(key, call_window_at(wall, 1));
  call.taken_up_ms = std::max(
      {ms_since_epoch(wall), counters.largest_share(news) + 1, counters.largest_share(news.previous()) + 1});
  usage_.charges().raise(news, call.taken_up_ms - counters.own_hits(counters.find(news)), 0, wall, counters);
}

// A call ends, moves to a peer, or lapses.

bool RenewedCalls::end(const Lease& lease, const ClusterState& cluster, CounterTable& counters) {
  return drop(key_of(lease), cluster, counters);
}

void RenewedCalls::look_for_news(CounterKey key, Hits hits) {
  if (const auto call = calls_.find(key); call != calls_.end() && hits > call->second.taken_up_ms)
    gone_.push_back(key);

  const auto found = watched_.find(key);
  if (found == watched_.end()) return;
  const auto& [lender, first, held] = found->second;
  for (std::uint64_t number = first; number < first + LeaseMark::calls_count; ++number)
    if ((LeaseMark::ended_in(hits) & held & LeaseMark::bit_of(number)) != 0)
      gone_.push_back(taken_up_key(hash_, lender, number));
}

void RenewedCalls::settle(const ClusterState& cluster, CounterTable& counters) {
  for (const CounterKey key : std::exchange(gone_, {})) drop(key, cluster, counters);

  // A node that has stood still must not blame the gateways for the silence.
  if (cluster.paused_for > renewal_comes_within) next_look_ = cluster.now + lapse_after;
  if (cluster.now < next_look_) return;
  next_look_ = cluster.now + std::chrono::seconds(1);
  drop_lapsed(cluster, counters);
}

void RenewedCalls::drop_lapsed(const ClusterState& cluster, CounterTable& counters) {
  std::vector<CounterKey> lapsed;
  for (const auto& [key, call] : calls_)
    if (call.lapses_at <= cluster.now) lapsed.push_back(key);

  // The order of the map differs from run to run, and a simulation must not.
  std::ranges::sort(lapsed);
  for (const CounterKey key : lapsed) drop(key, cluster, counters);
  totals_.lapsed += lapsed.size();
}

bool RenewedCalls::drop(CounterKey key, const ClusterState& cluster, CounterTable& counters) {
  const auto found = calls_.find(key);
  if (found == calls_.end()) return false;
  const Call& call = found->second;
  for (const Account& slot : call.slots) free_slot(slot, cluster, counters);

  Hits& held = watched_[call.mark.key].held;
  held &= ~call.mark.bit;
  if (held == 0) watched_.erase(call.mark.key);
  calls_.erase(found);
  return true;
}

/// A slot that was taken up has a limit of 0 here, so peers hear of its end at once.
void RenewedCalls::free_slot(const Account& slot, const ClusterState& cluster, CounterTable& counters) {
  usage_.calls().end(slot.counter, usage_.room_for_calls(slot, cluster, counters), counters);
}

}  // namespace starling
