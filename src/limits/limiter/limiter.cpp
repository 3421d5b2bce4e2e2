#include "limiter/limiter.hpp"

#include <algorithm>

#include "limiter/waits.hpp"
#include "usage/token_bucket.hpp"

namespace starling {
namespace {

/// One caller may have many open calls, so a small table of counters does not bound them.
constexpr std::size_t open_calls_min = 1'000'000;

/// True if `a` tells a client more about how long it can go on than `b`. A number of calls at the same time
/// says nothing about that.
bool has_less_left(const LimitStatus& a, const LimitStatus& b) {
  if (has_window(a.kind()) != has_window(b.kind())) return has_window(a.kind());
  return a.remaining < b.remaining;
}

/// True while the nodes that reach each other may use only their share of the limit.
bool divided(const Rule& rule, const ClusterState& around) {
  return rule.when_isolated == WhenIsolated::share && around.nodes_count < around.known_count;
}

/// True if admission is guarded. A rule with `when_isolated: share` must not exceed its limit while the
/// cluster is split, so it is guarded then too.
bool guarded(const Rule& rule, Hits limit, const ClusterState& around) {
  if (divided(rule, around)) return rule.admission != Admission::strict;
  return rule.admission == Admission::guarded &&
         limit / std::max(around.nodes_count, 1U) >= guarded_share_min;
}

/// A check with `hits=0` asks whether one more hit would pass.
Hits needed_by(const LimitStatus& status) {
  return std::max<Hits>(status.hits, 1);
}

void show(const Balance& balance, Hits budget, LimitStatus& status) {
  status.used = balance.used();
  status.held = balance.held;
  status.remaining = saturating_sub(budget, status.used);
}

[[gnu::always_inline]] inline void set_verdict(Denial denial, const Rule& rule, const ClusterState& around,
                                               LimitStatus& status) {
  status.denial = denial;
  status.allowed = denial == Denial::none;
  status.exceeded = status.exceeded && !status.allowed;
  if (rule.when_isolated == WhenIsolated::learning && around.isolated && status.enforced) {
    status.enforced = false;
    status.enforced_by = EnforcementSource::isolation;
  }
}

/// Turns would break a strict limit, and the even spacing of a delay.
bool takes_turns(const AppliedLimits::Claim& claim, const ClusterState& around) {
  return around.nodes_count > 1 && claim.rule->admission == Admission::optimistic && claim.delay_ms == 0;
}

/// Until limit `index` has room for the request.
[[gnu::noinline]] std::uint64_t room_in_ms(const AppliedLimits& applied, std::size_t index,
                                           const Balance& balance, Hits budget, WallTime wall) {
  const Account account = applied.account(index);
  return account.meter.wait_ms(account, balance, saturating_sub(budget, needed_by(applied.statuses[index])),
                               wall);
}

}  // namespace

Hits budget_of(const Rule& rule, Hits limit, const ClusterState& around) {
  if (!divided(rule, around)) return limit;
  // limit <= 10^14 and nodes_count < 2^12: no overflow.
  return limit * around.nodes_count / around.known_count;
}

Limiter::Limiter(RuleSet rules, KeyedHash hash, std::size_t counters_max, OriginId self)
    : hash_(hash),
      finder_(std::move(rules), hash_, counters_max),
      guard_(TableRoom::rows_max_of(counters_max)),
      usage_(hash_),
      leases_(hash_, self, usage_, std::max(counters_max, open_calls_min)) {
  on_rules();
}

void Limiter::on_rules() {
  tallies_.replace_rules(rules(), finder_.rules().index.domain_names());
  leases_.set_rules_count(rules().rules.size());
  callers().clues().set_rules_count(rules().rules.size());
}

IndexedRules Limiter::replace_rules(IndexedRules rules) {
  ++changes_count_;
  IndexedRules old = finder_.replace_rules(std::move(rules));
  on_rules();
  for (const Rule& rule : old.rules->rules) {
    if (rule.lease_s == 0) continue;
    const auto now = find_rule(rule.counted_name());
    if (!now || this->rules().rules[*now].lease_s != rule.lease_s) usage_.calls().remember(rule.lease_s);
  }
  return old;
}

std::vector<RuleFigures> Limiter::rule_figures() {
  std::vector<RuleFigures> all(std::min(rules().rules.size(), RuleTallies::tallies_max));
  for (std::uint32_t rule = 0; rule < all.size(); ++rule)
    all[rule] = {.terms = index().usual_terms(rule), .spent = usage_.spending().of(index().tag(rule))};
  return all;
}

bool Limiter::follows_demand(std::size_t index, const ClusterState& around) const {
  const AppliedLimits& applied = finder_.applied();
  return has_window(applied.statuses[index].kind()) && !divided(*applied.claims[index].rule, around) &&
         DemandGuard::applies(applied.counters[index].window, around);
}

bool Limiter::guard_admits(std::size_t index, Hits remaining, const ClusterState& around,
                           const CounterTable& counters) {
  const AppliedLimits& applied = finder_.applied();
  const LimitStatus& status = applied.statuses[index];
  const CounterRow row = applied.rows[index];
  if (!follows_demand(index, around)) {
    const Hits unseen = counters.has_own(row) ? guard_.unseen(row, counters.own_hits(row), around) : 0;
    const Guard::Spending spending{.remaining = remaining,
                                   .unseen = unseen,
                                   .hits = status.hits,
                                   .exact = divided(*applied.claims[index].rule, around)};
    if (Guard::admits(spending, around)) return true;
    return has_window(status.kind()) && counters.has_own(row) &&
           Guard::admits_busiest(spending, guard_.counted_here(row, counters.own_hits(row)), status.used);
  }
  DemandGuard& guard = guard_.by_demand();
  const bool admits = guard.admits({.counter = applied.counters[index],
                                    .row = row,
                                    .limit = status.limit,
                                    .remaining = remaining,
                                    .hits = status.hits},
                                   around, counters);
  // The flush rule reckons with equal shares. A smaller one must not be used up by hits that wait.
  levels_[index] =
      saturating_sub(levels_[index], static_cast<Hits>((1 - guard.part()) * static_cast<double>(remaining)));
  return admits;
}

[[gnu::always_inline]] inline Denial Limiter::denial_of(std::size_t index, const Balance& balance,
                                                        Hits budget, const ClusterState& around,
                                                        const CounterTable& counters) {
  const AppliedLimits& applied = finder_.applied();
  const LimitStatus& status = applied.statuses[index];
  const Rule& rule = *applied.claims[index].rule;
  const Hits after = balance.counted() + needed_by(status);
  // The reasons that last longest come first.
  if (after > status.limit)
    return status.hits > status.limit && status.limit > 0 ? Denial::cost : Denial::limit;
  if (rule.when_isolated == WhenIsolated::deny && around.isolated) return Denial::isolated;
  if (after > budget) return Denial::share;
  if (balance.held > 0 && !applied.claims[index].has_cost && balance.used() + balance.mean > budget)
    return Denial::in_flight;
  if (rule.when_full == WhenFull::deny &&
      !counters.has_room_for_own(applied.rows[index], applied.counters[index]))
    return Denial::full;
  if (guarded(rule, status.limit, around) && status.hits > 0 &&
      !guard_admits(index, budget - balance.counted(), around, counters))
    return Denial::held_back;
  return applied.claims[index].veto;
}

[[gnu::always_inline]] inline void Limiter::judge(std::size_t index, const ClusterState& around,
                                                  const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  LimitStatus& status = applied.statuses[index];
  if (status.unlimited) return;
  const Rule& rule = *applied.claims[index].rule;
  applied.rows[index] = counters.find(applied.counters[index], applied.rows[index]);
  const Balance balance = usage_.balance(applied, index, around, counters);
  const Hits budget = budget_of(rule, status.limit, around);
  show(balance, budget, status);
  levels_[index] = balance.level(budget);
  if (status.hits == 0 && applied.claims[index].given_back > 0) return;  // a refund is never denied

  set_verdict(denial_of(index, balance, budget, around, counters), rule, around, status);
  if (!status.allowed && Meter(rule.algorithm, status.kind()).slides() &&
      balance.counted() + needed_by(status) > budget)
    status.reset_ms = room_in_ms(applied, index, balance, budget, around.wall);
}

[[gnu::noinline]] std::uint32_t Limiter::judge_bucket(std::size_t index, const ClusterState& around,
                                                      const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  LimitStatus& status = applied.statuses[index];
  const AppliedLimits::Claim& claim = applied.claims[index];
  applied.rows[index] = counters.find(applied.counters[index], applied.rows[index]);
  const Account account = applied.account(index);
  const Balance balance = usage_.balance(account, around, counters);
  show(balance, status.limit, status);
  status.reset_ms = account.meter.wait_ms(account, balance, 0, around.wall);
  if (status.hits == 0 && claim.given_back > 0) return 0;

  const Hits fitting = saturating_sub(status.limit, needed_by(status));
  const std::uint64_t wait_ms =
      balance.current > fitting ? account.meter.wait_ms(account, balance, fitting, around.wall) : 0;
  const std::uint64_t sleep_ms = std::min<std::uint64_t>({wait_ms, claim.delay_ms, found_.delay_ms_max});
  Balance then = balance;
  if (sleep_ms == wait_ms ||
      (takes_turns(claim, around) && turns_.has_turn(account, balance, status.hits, around.nodes_count)))
    then.current = std::min(then.current, fitting);
  set_verdict(denial_of(index, then, status.limit, around, counters), *claim.rule, around, status);
  if (status.allowed) return status.enforced ? static_cast<std::uint32_t>(sleep_ms) : 0;
  if (status.denial == Denial::cost) return 0;
  if (status.denial != Denial::limit)
    status.reset_ms = std::min(wait_ms_max(status.denial), account.counter.window.length_ms());
  else  // without a wait, strict admission has given the room to another request
    status.reset_ms = wait_ms > 0 ? wait_ms - sleep_ms : account.meter.bucket().ms_for(needed_by(status));
  return 0;
}

Hits Limiter::level_when_spent(std::size_t index, const ClusterState& around,
                               const CounterTable& counters) const {
  const AppliedLimits& applied = finder_.applied();
  const LimitStatus& status = applied.statuses[index];
  const Balance balance = usage_.balance(applied, index, around, counters);
  // A node that knows dead peers may have no share of a small limit, while others still admit all of it.
  if (balance.counted() < status.limit || status.kind() == LimitKind::at_once)
    return balance.level(status.limit);
  // With a sliding window, hits of the previous window stop counting during this one. So peers may admit more
  // requests until this window alone has used up the limit, and they need to know these hits.
  if (status.enforced && balance.current < status.limit)
    return balance.stored + status.limit - balance.current;
  // Hits above the limit change no decision, and a packet for each of them would be a flood.
  return hits_max;
}

[[gnu::noinline]] void Limiter::note_spent(std::size_t index, Hits hits) {
  usage_.spending().on_charge(account(index), hits);
}

[[gnu::noinline]] void Limiter::count_overflow(std::size_t index, Hits hits, const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  LimitStatus& status = applied.statuses[index];
  const AppliedLimits::Claim& claim = applied.claims[index];
  const CounterId& id = applied.counters[index];
  if (status.kind() == LimitKind::at_once) {  // `Leases` counts the calls that pass
    if (hits == 0) usage_.overflow().add(id, 0);
    return;
  }
  // The lease will say that nothing is charged, so the whole cost will be counted.
  if (claim.asks && status.unit != LimitUnit::requests) hits = 0;
  usage_.overflow().add(usage_.overflow_id(id, counters), hits);
  status.used += hits;
  status.remaining = saturating_sub(status.remaining, hits);
}

[[gnu::noinline]] void Limiter::count_in_bucket(std::size_t index, bool passes, const ClusterState& around,
                                                CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  LimitStatus& status = applied.statuses[index];
  const CounterId& id = applied.counters[index];
  if (status.allowed)
    turns_.on_passed(id);
  else if (takes_turns(applied.claims[index], around))
    turns_.on_denied(id, counters);
  const Hits hits = passes && !applied.skips(index) ? status.hits : applied.claims[index].incurred;
  if (hits == 0) {
    if (!usage_.overflow().empty() && usage_.overflow().hits(id) > 0) count_overflow(index, 0, counters);
    return;
  }
  const Bucket shape = applied.meter(index).bucket();
  const TokenBucket bucket(shape, id, around.wall, counters);
  auto charge = bucket.take(hits, around, counters, usage_.charges());
  status.counted = charge.has_value();
  if (!charge) return count_overflow(index, hits, counters);
  charge->status = static_cast<std::uint8_t>(index);
  usage_.charges().add(*charge);
  if (status.unit != LimitUnit::requests) note_spent(index, hits);
  status.used += hits;
  status.remaining = saturating_sub(status.remaining, hits);
  if (!status.allowed) return;
  Balance after = bucket.balance();
  after.current += hits;
  status.reset_ms = TokenBucket::wait_ms(shape, after, 0);
}

inline void Limiter::count(std::size_t index, Hits hits, const ClusterState& around, CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  LimitStatus& status = applied.statuses[index];
  const Hits level = status.remaining > 0 ? levels_[index] : level_when_spent(index, around, counters);
  CounterRow row = applied.rows[index];
  const bool is_first = !counters.has_own(row);
  if (is_first) {
    const auto added = counters.add_own(row, applied.counters[index], hits, around.wall);
    status.counted = added.has_value();
    if (!added) return count_overflow(index, hits, counters);
    row = applied.rows[index] = *added;
  } else {
    counters.raise_own(row, hits);
  }
  if (status.unit != LimitUnit::requests) [[unlikely]]
    note_spent(index, hits);
  status.used += hits;
  status.remaining = saturating_sub(status.remaining, hits);
  const Rule& rule = *applied.claims[index].rule;
  const bool slides = Meter(rule.algorithm, status.kind()).slides();
  // `guarded` counts unsent hits against its share. The last hits of a sliding window decide in the next one.
  constexpr std::uint64_t last_ms = 1000;
  const bool may_hold = rule.admission != Admission::guarded &&
                        !(slides && applied.counters[index].window.remaining_ms(around.wall) <= last_ms);
  usage_.charges().add({.counter = row,
                        .limit = level,
                        .is_first = is_first,
                        .wait_max = std::chrono::milliseconds(slides ? 0 : status.reset_ms),
                        .status = static_cast<std::uint8_t>(index),
                        .may_hold = may_hold});
  // `when_isolated: share` too, because the cluster may split at any time.
  if (rule.when_isolated == WhenIsolated::share) guard_.follow(row);
  if (rule.admission == Admission::guarded)
    follows_demand(index, around) ? guard_.by_demand().follow(row, counters) : guard_.follow(row);
  if (!slides) return;
  const CounterRow previous = counters.find(applied.counters[index].previous());
  const bool was_spent = status.used - hits >= status.limit;
  if (counters.has_own(previous))
    usage_.charges().add(
        {.counter = previous, .limit = was_spent ? hits_max : counters.value(previous) + status.remaining});
}

std::span<const Charge> Limiter::settle(const Receipts::YieldsTo& yields_to, const ClusterState& around,
                                        CounterTable& counters) {
  usage_.charges().clear();
  leases_.settle(yields_to, around, counters);
  usage_.settle(around, counters);
  return usage_.charges().all();
}

Limiter::Found Limiter::find(const Request& request, WallTime wall, const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  lease_end_ = request.lease.empty() ? LeaseEnd::none : leases_.receive(request.lease, wall, counters);
  found_ = finder_.find(request, wall,
                        lease_end_ == LeaseEnd::ended ? std::min(wall, leases_.received().taken_at()) : wall);
  if (lease_end_ == LeaseEnd::repeated) applied.count = 0;
  for (std::size_t i = 0; i < applied.count; ++i)
    applied.rows[i] = applied.statuses[i].unlimited ? no_counter_row : counters.expect(applied.counters[i]);
  return {.counters = {applied.counters.data(), applied.count}, .rows = {applied.rows.data(), applied.count}};
}

[[gnu::always_inline]] inline CountedDecision Limiter::judge_all(const ClusterState& around,
                                                                 const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  CountedDecision decision;
  decision.limits = {applied.statuses.data(), applied.count};
  decision.counters = {applied.counters.data(), applied.count};
  decision.truncated = found_.truncated;
  usage_.charges().clear();
  bool all_allow = true;
  for (std::size_t i = 0; i < applied.count; ++i) {
    if (applied.statuses[i].rate > 0) [[unlikely]]
      decision.delay_ms = std::max(decision.delay_ms, judge_bucket(i, around, counters));
    else
      judge(i, around, counters);
    all_allow = all_allow && applied.statuses[i].allowed;
  }
  if (found_.has_bans) [[unlikely]]
    decision.has_banned = bans_.deny(applied, around.wall, counters);
  if (all_allow && !decision.has_banned) return decision;
  excuse_quotas(applied);
  bool only_costs = true;
  for (const LimitStatus& status : decision.limits) {
    if (status.allowed) continue;
    decision.learned = true;
    if (!status.enforced) continue;
    decision.allowed = false;
    only_costs = only_costs && status.exceeded;
  }
  decision.learned = decision.learned && decision.allowed;
  decision.exceeded = !decision.allowed && only_costs;
  return decision;
}

inline const LimitStatus* Limiter::least_left() const {
  const AppliedLimits& applied = finder_.applied();
  const LimitStatus* least = nullptr;
  for (const LimitStatus& status : std::span(applied.statuses.data(), applied.count))
    if (!status.unlimited && (least == nullptr || has_less_left(status, *least))) least = &status;
  return least;
}

const LimitStatus* Limiter::tell_waits(const ClusterState& around, const CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  for (std::size_t i = 0; i < applied.count; ++i) {
    LimitStatus& status = applied.statuses[i];
    if (!status.enforced || applied.claims[i].has_cost) continue;
    // With `count_denied: all` this very request may have used the limit up.
    if (applied.claims[i].incurred > 0 && status.denial != Denial::cost &&
        status.used + needed_by(status) > status.limit) {
      status.allowed = false;
      status.denial = Denial::limit;
      if (applied.meter(i).reads_previous())
        status.reset_ms =
            room_in_ms(applied, i, usage_.balance(applied, i, around, counters), status.limit, around.wall);
    }
    if (status.denial != Denial::none)
      status.allowed = false;  // an alternative may have lost its excuse by that
    status.reset_ms = std::min(status.reset_ms, wait_ms_max(status.denial));
    // Others have taken the room that the request waited for, but there is new room already.
    if (applied.claims[i].veto == Denial::limit && status.denial != Denial::banned && status.rate == 0)
      status.reset_ms = std::min(status.reset_ms, wait_ms_max(Denial::unproved));
  }
  if (applied.count == 1) return applied.statuses.data();
  excuse_quotas(applied);
  return longest_wait(applied);
}

inline void Limiter::explain_denial(Decision& decision, const ClusterState& around,
                                    const CounterTable& counters) {
  const AppliedLimits& applied = finder_.applied();
  decision.delay_ms = 0;
  decision.tightest = tell_waits(around, counters);
  if (decision.tightest != nullptr)
    decision.message =
        applied.claims[static_cast<std::size_t>(decision.tightest - applied.statuses.data())].rule->message;
}

bool Limiter::would_pass(const ClusterState& around, const CounterTable& counters) {
  return judge_all(around, counters).allowed;
}

CountedDecision Limiter::look(const Request& request, const ClusterState& around,
                              const CounterTable& counters) {
  find(request, around.wall, counters);
  CountedDecision decision = judge_all(around, counters);
  if (decision.allowed)
    decision.tightest = least_left();
  else
    explain_denial(decision, around, counters);
  return decision;
}

Bill Limiter::bill(const Request& report, const TokenUsage& usage, WallTime wall) {
  LimitUnits units;
  if (report.lease.empty()) {
    finder_.find({.domain = report.domain, .descriptors = report.descriptors, .sent = report.sent}, wall,
                 wall);
    for (const LimitStatus& status : std::span(applied().statuses).first(applied().count))
      if (has_window(status.kind())) units.set(static_cast<std::size_t>(status.unit));
  } else if (Lease lease; lease.read(report.lease, hash_)) {
    for (const LeasedBudget& budget : lease.budgets) units.set(static_cast<std::size_t>(budget.unit));
  }
  return bill_of(report.costs, usage, units, *rules().prices);
}

CountedDecision Limiter::decide(const Request& request, const ClusterState& around, CounterTable& counters) {
  find(request, around.wall, counters);
  return decide_found(request, around, counters);
}

CountedDecision Limiter::decide_found(const Request& request, const ClusterState& around,
                                      CounterTable& counters, BeginsCall begins) {
  const AppliedLimits& applied = finder_.applied();
  CountedDecision decision = judge_all(around, counters);
  tallies_.on_decision(decision.limits, found_.domain_number);
  bool has_more = found_.has_calls || request.is_report || lease_end_ != LeaseEnd::none;
  for (std::size_t i = 0; i < applied.count; ++i) {
    const LimitStatus& status = applied.statuses[i];
    if (status.unlimited || (begins == BeginsCall::no && status.kind() == LimitKind::at_once)) continue;
    has_more = has_more || applied.claims[i].given_back > 0;
    if (status.rate > 0) [[unlikely]] {
      count_in_bucket(i, decision.allowed, around, counters);
    } else if (const Hits hits = decision.allowed ? status.hits : applied.claims[i].incurred; hits > 0) {
      count(i, hits, around, counters);
    } else if (applied.rows[i] == no_counter_row && status.used > 0 && !usage_.overflow().empty()) {
      count_overflow(i, 0, counters);  // a heavy caller keeps its row there by its requests, also denied ones
    } else if (const CounterRow row = applied.rows[i]; status.denial == Denial::held_back &&
                                                       follows_demand(i, around) &&
                                                       counters.own_hits(row) > counters.own_published(row)) {
      // A share can shrink after its hits were put off. They would hold this node back until the next flush.
      usage_.charges().add({.counter = row, .limit = 0});
    }
  }
  if (has_more) [[unlikely]]
    finish(request, begins, decision, around, counters);
  // A check with `hits=0` only looks.
  if (!decision.allowed && found_.has_bans && request.hits > 0 &&
      bans_.begin(finder_.applied(), around.wall, counters))
    decision.has_banned = true;
  decision.charges = usage_.charges().all();
  if (decision.allowed)
    decision.tightest = least_left();
  else
    explain_denial(decision, around, counters);
  return decision;
}

void Limiter::finish(const Request& request, BeginsCall begins, CountedDecision& decision,
                     const ClusterState& around, CounterTable& counters) {
  AppliedLimits& applied = finder_.applied();
  const auto note = [&](Uncounted uncounted) {
    decision.uncounted = std::max(decision.uncounted, uncounted);
  };
  decision.lease_end = lease_end_;
  if (found_.has_other_unit && applied.count == 0) note(Uncounted::other_unit);
  if (begins == BeginsCall::yes) note(leases_.end(lease_end_, request, applied, around, counters));
  for (std::size_t i = 0; i < applied.count; ++i) {
    const AppliedLimits::Claim& claim = applied.claims[i];
    LimitStatus& status = applied.statuses[i];
    if (claim.has_cost && !status.counted) note(Uncounted::full);
    if (claim.given_back > 0 && lease_end_ != LeaseEnd::ended)
      note(usage_.give_back(applied.account(i), claim.given_back, Refunds::charge_awaited, around, counters)
               .uncounted);
    if (claim.given_back > 0 || (claim.has_cost && status.held > 0))
      show(usage_.balance(applied, i, around, counters), budget_of(*claim.rule, status.limit, around),
           status);
  }
  if (begins == BeginsCall::yes && decision.allowed)
    decision.lease = leases_.begin(applied, around, counters);
}

}  // namespace starling
