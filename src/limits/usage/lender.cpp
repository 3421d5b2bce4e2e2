#include "usage/lender.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "usage/lease_terms.hpp"
#include "usage/outcomes.hpp"

namespace starling {
namespace {

constexpr Duration brief_place_lasts = std::chrono::seconds(1);

OpenCalls::Place place_of_call(const AppliedLimit& limit, const ClusterState& cluster) {
  const bool is_brief = place_under(*limit.rule, cluster) == OpenPlace::brief;
  return {.account = limit.account(),
          .hits = limit.status.hits,
          .counted_at = cluster.wall,
          .until = cluster.now + (is_brief ? brief_place_lasts : std::chrono::seconds(limit.rule->lease_s)),
          .is_overflow = !limit.status.counted,
          .is_brief = is_brief};
}

bool has_hits_to_settle(const AppliedLimit& limit) {
  return (limit.status.hits > 0 && limit.status.counted) || limit.due > 0;
}

}  // namespace

bool holds_expected_cost(const AppliedLimits& applied, const AppliedLimit& limit) {
  if (limit.rule->expected_cost == 0 || !has_window(limit.status.kind())) return false;
  return std::ranges::none_of(applied.all, [&](const AppliedLimit& other) {
    return other.caller == limit.caller && has_window(other.status.kind()) &&
           std::pair(other.remaining(), other.position) < std::pair(limit.remaining(), limit.position);
  });
}

// A call begins.

std::string_view Lender::begin(const AppliedLimits& applied, const ClusterState& cluster,
                               CounterTable& counters) {
  lease_.renewed_slots.clear();
  lease_.lease_s = lease_s_of(applied);
  if (lease_.lease_s == 0) return {};

  // The lease says all that another node needs to book the report.
  lease_.lender = self_;
  lease_.number = open_.next_number();
  lease_.taken_s = ms_since_epoch(cluster.wall) / 1000;
  list_terms(applied, cluster, counters, lease_);

  // The call takes its slots, its expected costs and its places.
  OpenCalls::Call call{.holds = {}, .until = cluster.now + std::chrono::seconds(lease_.lease_s)};
  for (const AppliedLimit& limit : applied.all) {
    keep_row_for_cost(limit, cluster, counters);
    if (const auto hold = take_hold(applied, limit, cluster, counters)) call.holds.push_back(*hold);
    if (takes_place(limit)) call.places.push_back(place_of_call(limit, cluster));
  }
  lease_.has_slots = call.holds_something();

  // The slots of a call that its gateway renews are held only as long as the renewals come.
  if (applied.traits.renews && !renewed_.is_full()) hand_over_slots(call, cluster.now);

  // Only this node can free what the call holds, so it remembers that until the call ends or expires.
  remember_or_release(std::move(call), applied, cluster, counters);

  // The costs of budgets that do not fit into the text will reach no limit.
  ++totals_.begun;
  totals_.uncounted += lease_.write(hash_, text_);
  STARLING_CHECK(!text_.empty() && text_.size() <= Lease::text_bytes_max);
  return text_;
}

/// A share without hits keeps a row for the cost, and lets `top` on any node find the caller and its name.
void Lender::keep_row_for_cost(const AppliedLimit& limit, const ClusterState& cluster,
                               CounterTable& counters) {
  const bool gets_cost =
      limit.rule->expected_cost > 0 || limit.status.unit != LimitUnit::requests || limit.due > 0;
  if (gets_cost && has_window(limit.status.kind()) && !counters.has_own(counters.find(limit.counter)))
    usage_.charges().raise(limit.counter, 0, hits_max, cluster.wall, counters);
}

std::optional<OpenCalls::Hold> Lender::take_hold(const AppliedLimits& applied, const AppliedLimit& limit,
                                                 const ClusterState& cluster, CounterTable& counters) {
  if (!limit.begins_call) return std::nullopt;
  const Account account = limit.account();
  OpenCalls::Hold hold{.account = account,
                       .begun = account.counter,
                       .until = cluster.now + std::chrono::seconds(account.holder.lease_s),
                       .began_at = cluster.wall};

  // The table had no room for the slot. Then the call counts only if its caller has come before, so that
  // invented callers hold nothing.
  const bool is_slot = account.kind == LimitKind::at_once;
  if (is_slot && !limit.status.counted) {
    hold.is_overflow = usage_.overflow().add(account.counter, 0);
    if (!hold.is_overflow) return std::nullopt;
    usage_.overflow().add(account.counter, 1);
    return hold;
  }

  // The limiter has counted a slot already. An expected cost is counted here, unless the table is full.
  if (is_slot) {
    hold.old_at = cluster.now + CallAges::old_after;
  } else {
    if (!holds_expected_cost(applied, limit)) return std::nullopt;
    const Hits room = usage_.room_for_calls(account, cluster, counters);
    const auto opened = usage_.calls().open(account.holder, room, cluster.wall, counters);
    if (!opened) return std::nullopt;
    hold.begun = *opened;
  }

  // The row for the end would fit later too, but then beyond the size of the table.
  (void)counters.add_own(ended_of(hold.begun), 0, cluster.wall);
  return hold;
}

/// Moves the call's slots to the renewed calls, and names them in the lease. A slot for which the table had
/// no room stays, because no peer knows it.
void Lender::hand_over_slots(OpenCalls::Call& call, Instant now) {
  const auto is_counted_slot = [](const OpenCalls::Hold& hold) {
    return hold.account.kind == LimitKind::at_once && !hold.is_overflow;
  };
  std::vector<Account> slots;
  for (const OpenCalls::Hold& hold : call.holds) {
    if (!is_counted_slot(hold)) continue;
    const Holder& holder = slots.emplace_back(hold.account).holder;
    lease_.renewed_slots.push_back({.caller = holder.caller, .rule = holder.rule, .lease_s = holder.lease_s});
  }
  if (slots.empty()) return;

  std::erase_if(call.holds, is_counted_slot);
  call.is_renewed = true;
  renewed_.begin(lease_, std::move(slots), now);
}

void Lender::remember_or_release(OpenCalls::Call call, const AppliedLimits& applied,
                                 const ClusterState& cluster, CounterTable& counters) {
  // The call takes the room of the first of its rules that has some.
  for (const AppliedLimit& limit : applied.all) {
    const RuleTag rule = limit.counter.label.rule();
    if (call.rule == RuleTag{} && limit.begins_call && open_.room().fits(rule)) call.rule = rule;
  }

  // The end of a call that is not remembered could free nothing, so it must hold nothing.
  if (call.rule == RuleTag{}) return release(call, cluster, counters);

  // A call with nothing but hits is remembered to notice a missing report. A renewed one would lapse instead.
  if (call.holds_something() || (!call.is_renewed && std::ranges::any_of(applied.all, has_hits_to_settle)))
    open_.begin(lease_.number, std::move(call));
}

// A call ends.

void Lender::end(const Lease& lease, const ClusterState& cluster, CounterTable& counters) {
  STARLING_CHECK(has_given(lease));
  release(open_.end(lease.number), cluster, counters);
}

void Lender::settle(const ClusterState& cluster, CounterTable& counters) {
  for (const std::uint64_t number : open_.take_returned()) {
    const OpenCalls::Call call = open_.end(number);

    // The refund of the peer that has ended the call can arrive later than this news.
    for (const OpenCalls::Place& place : call.places)
      usage_.open_hits().on_heard(counters.find(place.account.counter), cluster.wall);
    release(call, cluster, counters);
  }

  if (!resets_.empty()) end_reset_calls(cluster, counters);
  while (const auto overdue = open_.next_overdue(cluster.now)) expire(*overdue, cluster, counters);
}

void Lender::release(const OpenCalls::Call& call, const ClusterState& cluster, CounterTable& counters) {
  for (const OpenCalls::Place& place : call.places) free_place(place, cluster, counters);

  // An expected cost also has a count of closed calls, which a cost without a lease may have raised already.
  Calls& calls = usage_.calls();
  for (const OpenCalls::Hold& hold : call.holds) {
    const Hits room = end_hold(hold, cluster, counters);
    if (has_window(hold.account.kind) && calls.unclosed(hold.account.holder, hold.begun.window, counters) > 0)
      calls.close(hold.account.holder, hold.begun.window, room, counters);
  }
}

Hits Lender::end_hold(const OpenCalls::Hold& hold, const ClusterState& cluster, CounterTable& counters) {
  Account today = hold.account;
  if (today.kind == LimitKind::fixed)
    today.counter.window = Window::at(cluster.wall, today.counter.window.length_s);
  const Hits room = usage_.room_for_calls(today, cluster, counters);

  if (hold.is_old) ages_.remove(hold.begun, hold.began_at, cluster.wall, counters);
  if (hold.is_overflow)
    usage_.overflow().give_back(hold.begun, 1);
  else
    usage_.calls().end(hold.begun, room, counters);
  return room;
}

void Lender::free_place(const OpenCalls::Place& place, const ClusterState& cluster, CounterTable& counters) {
  if (place.is_overflow)
    usage_.overflow().give_back(usage_.overflow_id(place.account.counter, counters), place.hits);
  else if (place.is_brief)
    usage_.give_back(place.account, place.hits, {}, cluster, counters, place.counted_at);
}

// An operator resets a caller's calls. The news is a time, so a late or repeated one ends no later call.

bool Lender::reset(const CounterId& begun, const ClusterState& cluster, CounterTable& counters) {
  const CounterId news = calls_reset_of(begun);
  const Hits at_ms = ms_since_epoch(cluster.wall);
  const Hits more = saturating_sub(at_ms, counters.own_hits(counters.find(news)));
  if (!usage_.charges().raise(news, more, 0, cluster.wall, counters)) return false;

  on_reset(news, at_ms);
  end_reset_calls(cluster, counters);
  return true;
}

void Lender::on_reset(const CounterId& news, Hits at_ms) {
  WallTime& time = resets_[calls_reset_of(news).key];
  time = std::max(time, WallTime{std::chrono::milliseconds(at_ms)});
}

/// They end as if their time were over, under all of their rules.
void Lender::end_reset_calls(const ClusterState& cluster, CounterTable& counters) {
  for (const std::uint64_t number : open_.begun_by(std::exchange(resets_, {}))) {
    const OpenCalls::Call call = open_.end(number);
    for (const OpenCalls::Place& place : call.places) expire_place(place, cluster, counters);
    for (const OpenCalls::Hold& hold : call.holds) expire_hold(hold, cluster, counters);
  }
}

// A call's time is over. Its rules may have different leases, so a part of it can go on.

void Lender::expire(std::uint64_t number, const ClusterState& cluster, CounterTable& counters) {
  const OpenCalls::Call call = open_.end(number);
  OpenCalls::Call rest{.holds = {}, .rule = call.rule, .until = never, .is_renewed = call.is_renewed};

  for (const OpenCalls::Place& place : call.places) {
    if (place.until > cluster.now)
      rest.places.push_back(place);
    else
      expire_place(place, cluster, counters);
  }

  // The totals count calls whose end nobody has reported. A brief place does not wait for a report.
  bool is_unreported = call.holds.empty() && std::ranges::none_of(call.places, &OpenCalls::Place::is_brief);
  for (const OpenCalls::Hold& hold : call.holds) {
    if (hold.until > cluster.now)
      rest.holds.push_back(tell_age(hold, cluster, counters));
    else if (expire_hold(hold, cluster, counters))
      is_unreported = true;
  }

  if (rest.holds_something())
    open_.begin(number, std::move(rest));
  else if (is_unreported)
    ++totals_.expired;
}

OpenCalls::Hold Lender::tell_age(OpenCalls::Hold hold, const ClusterState& cluster, CounterTable& counters) {
  if (hold.old_at > cluster.now) return hold;
  ages_.add(hold.begun, hold.began_at, cluster.wall, counters);
  hold.old_at = never;
  hold.is_old = true;
  return hold;
}

void Lender::expire_place(const OpenCalls::Place& place, const ClusterState& cluster,
                          CounterTable& counters) {
  // The hits of a lasting place stay counted, or a client could guess for free by hanging up.
  if (place.is_brief)
    free_place(place, cluster, counters);
  else
    usage_.charge(outcomes_of(place.account, Outcome::unknown), place.hits, cluster, counters);
}

bool Lender::expire_hold(const OpenCalls::Hold& hold, const ClusterState& cluster, CounterTable& counters) {
  const Hits room = end_hold(hold, cluster, counters);
  if (hold.account.kind == LimitKind::at_once) return true;

  // If no more calls are unclosed than still run, a cost without a lease has closed this one.
  Calls& calls = usage_.calls();
  const Holder& holder = hold.account.holder;
  if (calls.unclosed(holder, hold.begun.window, counters) <= Calls::unended(hold.begun, {}, counters))
    return false;
  calls.close(holder, hold.begun.window, room, counters);
  return true;
}

}  // namespace starling
