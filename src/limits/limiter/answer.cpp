#include "limiter/answer.hpp"

namespace starling {
namespace {

/// True if `a` tells a client more about how long it can go on than `b`. A number of calls at the same time
/// says nothing about that.
bool has_less_left(const LimitStatus& a, const LimitStatus& b) {
  if (has_window(a.kind()) != has_window(b.kind())) return has_window(a.kind());
  return a.remaining < b.remaining;
}

/// True if `a` denies for longer than `b`. A request that costs more than the whole limit can never pass.
bool waits_longer(const LimitStatus& a, const LimitStatus& b) {
  const auto for_ever = [](const LimitStatus& status) {
    return status.denial == Denial::cost || status.limit == 0;
  };
  return for_ever(a) != for_ever(b) ? for_ever(a) : a.reset_ms > b.reset_ms;
}

/// Of the denying limits that `among` selects; null if there is none.
const AppliedLimit* longest_among(const AppliedLimits& applied, const auto& among) {
  const AppliedLimit* longest = nullptr;
  for (const AppliedLimit& limit : applied.all)
    if (limit.denies() && among(limit) && (longest == nullptr || waits_longer(limit.status, longest->status)))
      longest = &limit;
  return longest;
}

/// An alternative is all limits that a rule with `quota_mode` has for one caller. If all alternatives deny,
/// returns the limit that the soonest of them waits for; else null.
const AppliedLimit* wait_for_alternatives(const AppliedLimits& applied) {
  const AppliedLimit* soonest = nullptr;
  for (const AppliedLimit& limit : applied.all) {
    if (!limit.rule->quota_mode) continue;
    const AppliedLimit* wait = longest_among(applied, [&](const AppliedLimit& other) {
      return other.status.rule_index == limit.status.rule_index &&
             other.status.descriptors == limit.status.descriptors;
    });
    if (wait == nullptr) return nullptr;
    if (soonest == nullptr || waits_longer(soonest->status, wait->status)) soonest = wait;
  }
  return soonest;
}

/// If one alternative allows the request, so do the others. Their `denial` still says that they are used up.
void excuse_alternatives(AppliedLimits& applied) {
  if (wait_for_alternatives(applied) != nullptr) return;
  for (AppliedLimit& limit : applied.all) {
    if (!limit.rule->quota_mode || !limit.status.enforced) continue;
    limit.status.allowed = true;
    limit.status.exceeded = false;
  }
}

/// Only a limit that is used up lasts until its reset. Other reasons can end at any moment.
std::uint64_t retry_ms_max(const AppliedLimit& limit) {
  constexpr std::uint64_t for_other_requests_ms = 1000;
  constexpr std::uint64_t for_a_repair_ms = 5000;
  const Denial why = limit.status.denial;
  // Under a strict limit, others have taken the room that the request waited for. There is new room already.
  const bool was_overtaken = limit.veto == Denial::limit && why != Denial::banned && !limit.meter.is_bucket();
  if (why == Denial::in_flight || why == Denial::held_back || why == Denial::unproved || was_overtaken)
    return for_other_requests_ms;
  return why == Denial::isolated || why == Denial::share || why == Denial::full ? for_a_repair_ms
                                                                                : UINT64_MAX;
}

/// A denied client will try again. So this changes the status to what the limit would answer next.
void judge_retry(AppliedLimit& limit, const Usage& usage, const ClusterState& around,
                 const CounterTable& counters) {
  LimitStatus& status = limit.status;
  // With `count_denied: all` this very request may have used the limit up.
  if (limit.incurred > 0 && status.denial != Denial::cost && status.used + limit.needed() > status.limit) {
    status.denial = Denial::limit;
    if (limit.meter.reads_previous())
      status.reset_ms = limit.meter.wait_ms(limit.account(), usage.balance(limit, around, counters),
                                            limit.used_max(status.limit), around.wall);
  }
  status.allowed = status.denial == Denial::none;  // alternatives are excused anew
}

/// Of the limits that deny the request, the one that it has to wait for.
const AppliedLimit* longest_wait(const AppliedLimits& applied) {
  const auto* required = longest_among(applied, [](const auto& limit) { return !limit.rule->quota_mode; });
  const auto* alternative = wait_for_alternatives(applied);
  if (alternative == nullptr) return required;
  return required == nullptr || waits_longer(alternative->status, required->status) ? alternative : required;
}

}  // namespace

void combine_verdicts(AppliedLimits& applied, Decision& decision) {
  excuse_alternatives(applied);
  bool has_learned = false;
  bool are_only_costs = true;
  for (const AppliedLimit& limit : applied.all) {
    has_learned = has_learned || !limit.status.allowed;
    if (!limit.denies()) continue;
    decision.allowed = false;
    are_only_costs = are_only_costs && limit.status.exceeded;
  }
  decision.learned = decision.allowed && has_learned;
  decision.exceeded = !decision.allowed && are_only_costs;
}

std::uint64_t reset_ms_of(const AppliedLimit& limit, WallTime wall) {
  // A banned client that came back while the limit is still spent would get the next ban.
  if (limit.ban_ms > 0 && limit.judged.denial != Denial::limit) return limit.ban_ms;
  return std::max(limit.meter.reset_ms(limit, wall), limit.ban_ms);
}

void explain(AppliedLimits& applied, const Usage& usage, const ClusterState& around,
             const CounterTable& counters, Decision& decision) {
  for (AppliedLimit& limit : applied.all) {
    LimitStatus& status = limit.status;
    if (status.unlimited) continue;
    status.remaining = limit.remaining();
    status.reset_ms = reset_ms_of(limit, around.wall);
    const bool will_retry = !decision.allowed && status.enforced && !limit.has_cost;
    if (will_retry) judge_retry(limit, usage, around, counters);
    if (will_retry || limit.meter.is_bucket())
      status.reset_ms = std::min(status.reset_ms, retry_ms_max(limit));
    if (!decision.allowed) continue;
    if (decision.tightest == nullptr || has_less_left(status, *decision.tightest))
      decision.tightest = &status;
    if (status.enforced) decision.delay_ms = std::max(decision.delay_ms, limit.judged.sleep_ms);
  }
  if (decision.allowed) return;
  excuse_alternatives(applied);
  if (const AppliedLimit* longest = longest_wait(applied)) {
    decision.tightest = &longest->status;
    decision.message = longest->rule->message;
  }
}

}  // namespace starling
