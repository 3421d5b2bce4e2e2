#include "limiter/limiter.hpp"

#include <algorithm>
#include <new>
#include <string>
#include <tuple>

#include "rules/matching.hpp"
#include "usage/sliding_window.hpp"

namespace starling {
namespace {

/// Bounds for the size of the book of clues, which otherwise has a row for each counter.
constexpr std::size_t clues_min = 1024;
constexpr std::size_t clues_max = std::size_t{1} << 30;

/// The rule settings for limits that come with requests: all defaults.
const Rule& request_rule() {
  static const Rule rule{.name = std::string(request_rule_name)};
  return rule;
}

/// The id for an unlimited rule, which has no counter. It is equal for equal limits, so that `keep` combines
/// them, and differs from the id of every counter.
CounterId no_counter(std::uint32_t rule_index, LimitSource source) {
  return CounterId{.key = CounterKey{std::uint64_t{rule_index} << 8 | static_cast<std::uint8_t>(source)},
                   .window = {.length_s = 0, .id = {}}};
}

/// True if `a` applies rather than `b`, which has the same counter. This is a total order, so the order of
/// the descriptors does not matter.
bool stricter(const LimitStatus& a, const LimitStatus& b) {
  const auto key = [](const LimitStatus& status) {
    return std::tuple(!status.enforced, status.limit, status.source, status.override_index,
                      status.enforced_by, status.contradiction);
  };
  return key(a) < key(b);
}

/// The part of `hits` that this rule counts even if the request is denied.
Hits incurred_hits(const Rule& rule, Hits hits, bool reported) {
  const bool counts =
      rule.count_denied == CountDenied::all || (reported && rule.count_denied == CountDenied::reported);
  return counts ? hits : 0;
}

/// True if `a` denies for longer than `b`. A request that costs more than the whole limit can never pass.
bool waits_longer(const LimitStatus& a, const LimitStatus& b) {
  const auto for_ever = [](const LimitStatus& status) {
    return status.denial == Denial::cost || status.limit == 0;
  };
  if (for_ever(a) != for_ever(b)) return for_ever(a);
  return a.reset_ms > b.reset_ms;
}

/// True if `a` tells a client more about how long it can go on than `b`. A number of calls at the same time
/// says nothing about that.
bool has_less_left(const LimitStatus& a, const LimitStatus& b) {
  if ((a.window_s == 0) != (b.window_s == 0)) return b.window_s == 0;
  return a.remaining < b.remaining;
}

/// Calendar periods do not slide. A rule that does may have one by a runtime override.
bool slides_under(const Rule& rule, const LimitStatus& status) {
  return rule.algorithm == Algorithm::sliding_window && status.period == Period::none;
}

/// True while the nodes that reach each other may use only their share of the limit.
bool divided(const Rule& rule, const ClusterState& around) {
  return rule.when_isolated == WhenIsolated::share && around.nodes_count < around.known_count;
}

/// What this node and the nodes that it reaches may use of the limit. If the cluster is split, the shares of
/// all parts together do not exceed the limit.
Hits budget_of(const Rule& rule, Hits limit, const ClusterState& around) {
  if (!divided(rule, around)) return limit;
  // limit <= 10^12 and nodes_count < 2^12: no overflow.
  return limit * around.nodes_count / around.known_count;
}

/// True if admission is guarded. A rule with `when_isolated: share` must not exceed its limit while the
/// cluster is split, so it is guarded then too.
bool guarded(const Rule& rule, Hits limit, const ClusterState& around) {
  if (divided(rule, around)) return true;
  return rule.admission == Admission::guarded &&
         limit / std::max(around.nodes_count, 1U) >= guarded_share_min;
}

}  // namespace

Limiter::Limiter(RuleSet rules, KeyedHash hash, std::size_t counters_max, OriginId self)
    : hash_(hash),
      rules_(std::move(rules), hash_),
      guard_(counters_max),
      leases_(hash_, self),
      callers_(rules_, hash_, static_cast<std::uint32_t>(std::clamp(counters_max, clues_min, clues_max))) {
  principal_.reserve(match_keys_max);
  on_new_rules();
}

IndexedRules Limiter::replace_rules(IndexedRules rules) {
  std::swap(rules_, rules);
  on_new_rules();
  return rules;
}

void Limiter::on_new_rules() {
  tallies_.replace_rules(*rules_.rules, rules_.index.domain_names());
  overrides_changed_ = !runtime_overrides_.empty();
  replaced_in_.assign(rules_.rules->rules.size(), replacing_requests_ = 0);
}

void Limiter::set_runtime_overrides(std::vector<RuntimeOverride> overrides) {
  runtime_overrides_ = std::move(overrides);
  overrides_changed_ = true;
}

[[gnu::always_inline]] inline bool Limiter::keep(const CounterId& id, const Rule& rule, Hits incurred) {
  const LimitStatus& status = limits_[limits_count_];
  for (std::size_t i = 0; i < limits_count_; ++i) {
    if (ids_[i] != id) continue;
    // Another descriptor has led to the same counter.
    LimitStatus& other = limits_[i];
    const std::uint64_t descriptors = other.descriptors | status.descriptors;
    const Hits hits = std::max(other.hits, status.hits);
    const bool exceeded = other.exceeded && status.exceeded;
    if (stricter(status, other)) other = status;
    other.descriptors = descriptors;
    other.hits = hits;
    other.exceeded = exceeded;
    incurred_[i] = std::max(incurred_[i], incurred);
    return true;
  }
  if (limits_count_ == limits_per_request_max) return false;
  ids_[limits_count_] = id;
  incurred_[limits_count_] = incurred;
  ruled_by_[limits_count_++] = &rule;
  return true;
}

inline LimitStatus& Limiter::begin_limit(const Rule& rule, std::uint32_t rule_index, const Asked& asked,
                                         const Terms& terms, Hits incurred) {
  return *::new (&limits_[limits_count_])
      LimitStatus{.rule = rule.name,
                  .rule_index = rule_index,
                  .source = terms.source,
                  .override_index = terms.override_index,
                  .descriptors = asked.bit,
                  .hits = asked.hits,
                  .unlimited = terms.unlimited,
                  .enforced = !terms.learning,
                  .enforced_by = terms.enforced_by,
                  .contradiction = terms.contradiction,
                  .exceeded = asked.reported && incurred > 0,
                  .unit = rule.unit,
                  .retry_after_max_s = rule.retry_after_max_s.value_or(0)};
}

inline bool Limiter::add_limits(const Rule& rule, std::uint32_t rule_index, const Asked& asked,
                                const Terms& terms, const PrincipalHasher& hasher, WallTime wall) {
  const Hits incurred = incurred_hits(rule, asked.hits, asked.reported);
  const auto begin = [&]() -> LimitStatus& { return begin_limit(rule, rule_index, asked, terms, incurred); };
  if (terms.unlimited) {
    begin();
    return keep(no_counter(rule_index, terms.source), rule, 0);
  }
  for (const Limit& limit : terms.limits) {
    LimitStatus& status = begin();
    status.limit = limit.requests;
    if (limit.calendar != no_calendar) [[unlikely]] {
      if (!add_calendar_limit(rule, limit, incurred, hasher, wall)) return false;
      continue;
    }
    const Window window = Window::at(wall, limit.window_s);
    status.window_s = limit.window_s;
    status.window_id = window.id.value;
    status.reset_ms = window.remaining_ms(wall);
    if (!keep(CounterId{.key = hasher.key(limit.window_s), .window = window}, rule, incurred)) return false;
  }
  return true;
}

const PeriodSpan& Limiter::period_of(const Limit& limit, WallTime wall) {
  if (periods_.size() <= limit.calendar) periods_.resize(limit.calendar + std::size_t{1});
  PeriodSpan& period = periods_[limit.calendar];
  if (!period.contains(ms_since_epoch(wall) / 1000)) period = period_at(limit.calendar, wall);
  return period;
}

bool Limiter::add_calendar_limit(const Rule& rule, const Limit& limit, Hits incurred,
                                 const PrincipalHasher& hasher, WallTime wall) {
  const PeriodSpan& period = period_of(limit, wall);
  LimitStatus& status = limits_[limits_count_];
  status.window_s = static_cast<std::uint32_t>(period.end_s - period.start_s);
  status.window_id = period.start_s;
  status.period = calendar_of(limit.calendar).period;
  status.reset_ms = std::max<std::uint64_t>(saturating_sub(period.end_s * 1000, ms_since_epoch(wall)), 1);
  status.retry_after_max_s = rule.retry_after_max_s.value_or(retry_after_s_default);
  return keep(limit_counter(hash_, hasher.state(), limit.window_s, period.start_s, wall), rule, incurred);
}

void Limiter::find_calendars() {
  for (RuntimeOverride& runtime : runtime_overrides_) {
    for (Limit& limit : runtime.limits) {
      const Period period = period_of_window(limit.window_s);
      if (period == Period::none) continue;
      const auto rule = rules_.index.find_rule(runtime.rule);
      limit.calendar = rule ? rules_.rules->rules[*rule].calendar_for(period) : no_calendar;
      if (limit.calendar == no_calendar)
        limit.calendar =
            find_calendar({.period = period, .starts_on = first_of(period)}).value_or(no_calendar);
    }
  }
}

bool Limiter::add_call_limits(const Rule& rule, std::uint32_t rule_index, const Asked& asked,
                              const Terms& terms, const PrincipalHasher& hasher, WallTime wall) {
  const bool is_refund = asked.descriptor.is_refund;
  const bool asks = !asked.reported && !is_refund && leases_.end() == LeaseEnd::none;
  Asked call = asked;
  if (rule.expected_cost > 0 && !asked.reported) call.hits = 0;  // the cost comes later
  const std::size_t first = limits_count_;
  if (!add_limits(rule, rule_index, call, terms, hasher, wall)) return false;
  if (terms.unlimited) return true;
  Leases::Called called{.rule = &rule,
                        .budget = {.rule = rules_.index.key_state(rule_index),
                                   .caller = hasher.state(),
                                   .lease_s = rule.lease_s,
                                   .unit = rule.unit},
                        .asks = asks,
                        .cost = {}};
  for (const Limit& limit : terms.limits) {
    const bool fixed = limit.calendar == no_calendar;
    called.budget.add({.requests = limit.requests,
                       .window_s = limit.window_s,
                       .began_s = fixed ? 0 : period_of(limit, wall).start_s});
  }
  if (asked.reported || (is_refund && asked.descriptor.hits.value_or(0) == 0)) called.cost = asked.hits;
  const auto which = static_cast<std::uint8_t>(leases_.note(called));
  for (std::size_t i = first; i < limits_count_; ++i) called_by_[i] = which;
  if (!terms.at_once || !asks) return true;
  call.hits = 1;  // even a question with `hits=0` begins a call
  LimitStatus& status = begin_limit(rule, rule_index, call, terms, 0);
  status.limit = *terms.at_once;
  status.reset_ms = 1000;  // any call may end at any time
  status.unit = LimitUnit::requests;
  called_by_[std::min<std::size_t>(limits_count_, limits_per_request_max - 1)] = which;
  return keep(leases_.calls().begun(hasher.state(), rule.lease_s, wall), rule, 0);
}

[[gnu::always_inline]] inline bool Limiter::add_rule(std::uint32_t rule_index, const Asked& asked,
                                                     WallTime wall) {
  PrincipalHasher hasher(hash_, rules_.index.key_state(rule_index));
  for (const std::string_view value : principal_) {
    // It may be of a stand-in. `caller_state` tells that from the text of a client.
    if (is_fingerprint(value)) [[unlikely]] {
      const auto state = callers_.caller_state(rule_index, asked.descriptor);
      if (!state) return true;
      hasher.set_state(*state);
      break;
    }
    hasher.add_value(value);
  }
  if (const Rule& rule = rules_.rules->rules[rule_index]; rule.lease_s != 0) [[unlikely]]
    return add_call_limits(rule, rule_index, asked, rules_.index.terms(rule_index, asked.descriptor), hasher,
                           wall);
  return add_limits(rules_.rules->rules[rule_index], rule_index, asked,
                    rules_.index.terms(rule_index, asked.descriptor), hasher, wall);
}

bool Limiter::add_request_limit(const RuleIndex::Domain& domain, const Asked& asked, WallTime wall) {
  PrincipalHasher hasher(hash_, domain.request_key_state);
  for (const Entry& entry : asked.descriptor.entries) {
    hasher.add_value(entry.key);
    hasher.add_value(entry.value);
  }
  // Front ends check these values already. If one fails to, a wrong value must not stop the node.
  const RequestLimit& brought = *asked.descriptor.limit;
  const Limit limit{.requests = std::min(brought.requests, limit_requests_max),
                    .window_s = std::clamp(brought.window_s, window_s_min, window_s_max)};
  Terms terms = rules_.index.request_terms(asked.descriptor);
  terms.limits = std::span(&limit, 1);
  return add_limits(request_rule(), no_rule, asked, terms, hasher, wall);
}

void Limiter::mark_replaced(RuleIndex::Domain& domain, std::span<const Descriptor> descriptors) {
  ++replacing_requests_;
  for (const Descriptor& descriptor : descriptors) {
    if (descriptor.limit) continue;
    domain.replacing.for_each_candidate(descriptor, [&](std::uint32_t rule) {
      if (fits(rules_.rules->rules[rule], descriptor))
        for (const std::uint32_t replaced : rules_.index.replaced_by(rule))
          replaced_in_[replaced] = replacing_requests_;
      return true;
    });
  }
}

inline bool Limiter::match_rules(RuleIndex::Domain& domain, const Asked& asked, WallTime wall) {
  const bool replacing = !domain.replacing.empty();
  return domain.rules.for_each_candidate(asked.descriptor, [&](std::uint32_t rule) {
    if (replacing && replaced_in_[rule] == replacing_requests_) return true;
    return !fits(rules_.rules->rules[rule], asked.descriptor, principal_) || add_rule(rule, asked, wall);
  });
}

void Limiter::index_overrides() {
  find_calendars();
  rules_.index.set_override(*rules_.rules, runtime_overrides_);
  overrides_changed_ = false;
}

bool Limiter::only_learns() {
  if (overrides_changed_) index_overrides();
  return rules_.index.only_learns();
}

inline bool Limiter::match(const Request& request, WallTime wall) {
  limits_count_ = 0;
  if (overrides_changed_) index_overrides();
  RuleIndex::Domain* domain = rules_.index.find_domain(request.domain);
  if (domain == nullptr) return true;
  domain_number_ = domain->number;
  const auto descriptors =
      request.descriptors.first(std::min(request.descriptors.size(), descriptors_per_request_max));
  if (!domain->replacing.empty()) mark_replaced(*domain, descriptors);
  gives_back_ = false;
  for (std::size_t i = 0; i < descriptors.size(); ++i) {
    const Descriptor& descriptor = descriptors[i];
    gives_back_ = gives_back_ || descriptor.is_refund;
    const Hits hits = descriptor.is_refund ? 0 : descriptor.hits.value_or(request.hits);
    const Asked asked{.descriptor = descriptor,
                      .bit = std::uint64_t{1} << i,
                      .hits = std::min(hits, hits_per_request_max),
                      .reported = !descriptor.is_refund && descriptor.hits.value_or(0) > 0};
    const bool fit = descriptor.limit ? add_request_limit(*domain, asked, wall)  //
                                      : match_rules(*domain, asked, wall);
    if (!fit) {
      gives_back_ = false;
      return false;
    }
  }
  if (gives_back_) note_refunds(descriptors);
  return descriptors.size() == request.descriptors.size();
}

void Limiter::note_refunds(std::span<const Descriptor> descriptors) {
  for (std::size_t i = 0; i < limits_count_; ++i) {
    given_back_[i] = 0;
    for (std::size_t d = 0; d < descriptors.size(); ++d)
      if (descriptors[d].is_refund && (limits_[i].descriptors >> d & 1U) != 0)
        given_back_[i] = std::max(given_back_[i], descriptors[d].hits.value_or(0));
  }
}

bool Limiter::follows_demand(std::size_t index, const ClusterState& around) const {
  return limits_[index].window_s != 0 && !divided(*ruled_by_[index], around) &&
         DemandGuard::applies(ids_[index].window, around);
}

bool Limiter::guard_admits(std::size_t index, Hits remaining, const ClusterState& around,
                           const CounterTable& counters) {
  const LimitStatus& status = limits_[index];
  const CounterRow row = rows_[index];
  if (!follows_demand(index, around)) {
    const Hits unseen = counters.has_own(row) ? guard_.unseen(row, counters.own_hits(row), around) : 0;
    const Guard::Spending spending{.remaining = remaining,
                                   .unseen = unseen,
                                   .hits = status.hits,
                                   .exact = divided(*ruled_by_[index], around)};
    if (Guard::admits(spending, around)) return true;
    return status.window_s != 0 && counters.has_own(row) &&
           Guard::admits_busiest(spending, counters.own_hits(row), status.used);
  }
  DemandGuard& guard = guard_.by_demand();
  const bool admits = guard.admits({.counter = ids_[index],
                                    .row = row,
                                    .limit = status.limit,
                                    .remaining = remaining,
                                    .hits = status.hits},
                                   around, counters);
  // The flush rule reckons with equal shares. A smaller one must not be used up by hits that wait.
  budgets_[index] =
      saturating_sub(budgets_[index], static_cast<Hits>((1 - guard.part()) * static_cast<double>(remaining)));
  return admits;
}

inline void Limiter::judge(std::size_t index, LimitStatus& status, const ClusterState& around,
                           const CounterTable& counters) {
  if (status.unlimited) return;
  const Hits hits = status.hits;
  Hits needed = std::max<Hits>(hits, 1);  // a check with `hits=0` asks whether one more hit would pass
  const Rule& rule = *ruled_by_[index];
  const CounterId& id = ids_[index];
  const Hits budget = budget_of(rule, status.limit, around);
  // Bounds the effect of a wrong or forged component. Of the true ones, only reported costs and
  // `count_denied: all` can make a larger one.
  const Hits component_max = saturating_add(status.limit, hits_per_request_max);
  const CounterRow row = rows_[index] = counters.find(id, rows_[index]);
  const bool at_once = status.window_s == 0;
  const Hits refunded = refunds_.of(id, counters);
  const Hits current = at_once ? Calls::running(id, around, counters)
                               : saturating_sub(counters.value_clamped(row, component_max), refunded);
  const bool slides = !at_once && slides_under(rule, status);
  const Hits previous = slides && id.window.id.value > 0
                            ? saturating_sub(counters.value_clamped(id.previous(), component_max),
                                             refunds_.of(id.previous(), counters))
                            : 0;
  const Hits slid_in = slides ? weighted_previous(previous, id.window, around.wall, status.limit) : 0;
  status.used = saturating_add(current, slid_in);
  const Hits counted = status.used;
  if (rule.expected_cost != 0 && hits == 0) [[unlikely]] {
    const Calls::Expected expected = leases_.expected(called_by_[index], around.wall, counters);
    status.held = expected.held();
    status.used = saturating_add(counted, status.held);
    if (status.used > 0) needed = expected.mean;  // however small the limit is, one call passes
  }
  budgets_[index] = saturating_add(saturating_sub(budget, slid_in), refunded);
  if (hits == 0 && gives_back_ && given_back_[index] > 0) {
    status.remaining = saturating_sub(budget, status.used);
    return;  // a refund is never denied
  }

  if (rule.when_isolated == WhenIsolated::deny && around.isolated) {
    status.denial = Denial::isolated;
  } else if (hits > status.limit && status.limit > 0) {
    status.denial = Denial::cost;
  } else if (saturating_add(status.used, needed) > budget) {
    status.denial = status.held > 0 && counted < budget                  ? Denial::in_flight
                    : saturating_add(status.used, needed) > status.limit ? Denial::limit
                                                                         : Denial::share;
  } else if (rule.when_full == WhenFull::deny && hits > 0 && !counters.has_room_for_own(row)) {
    status.denial = Denial::full;
  } else if (hits > 0 && guarded(rule, status.limit, around)) {
    if (!guard_admits(index, budget - status.used, around, counters)) status.denial = Denial::held_back;
  }
  status.allowed = status.denial == Denial::none;
  status.exceeded = status.exceeded && !status.allowed;
  if (status.enforced && rule.when_isolated == WhenIsolated::learning && around.isolated) {
    status.enforced = false;
    status.enforced_by = EnforcementSource::isolation;
  }
  status.remaining = saturating_sub(budget, status.used);
  if (slides && !status.allowed)
    status.reset_ms =
        sliding_wait_ms(SlidingCounts{.previous = previous, .current = current, .limit = status.limit},
                        saturating_sub(budget, needed), id.window, around.wall);
}

inline void Limiter::count(std::size_t index, Hits hits, const ClusterState& around, CounterTable& counters) {
  LimitStatus& status = limits_[index];
  CounterRow row = rows_[index];
  const bool is_first = !counters.has_own(row);
  if (is_first) {
    const auto added = counters.add_own(row, ids_[index], hits, around.wall);
    status.counted = added.has_value();
    if (!added) return;
    row = *added;
  } else {
    counters.raise_own(row, hits);
  }
  // The hits that use up a limit are sent at once. Hits above it are not urgent, because they change no
  // decision, and a packet for each of them would be a flood.
  const bool above = status.remaining == 0 && status.used >= status.limit;
  // A node that knows dead peers may have no share of a small limit, while others still admit all of it.
  const bool above_share = status.remaining == 0 && !above;
  status.used = saturating_add(status.used, hits);
  status.remaining = saturating_sub(status.remaining, hits);
  const Rule& rule = *ruled_by_[index];
  const bool at_once = status.window_s == 0;
  const bool slides = !at_once && slides_under(rule, status);
  // With a sliding window, hits of the previous window stop counting during this one. So peers may admit more
  // requests until this window alone has used up the limit, and they need to know these hits.
  Hits held_to = budgets_[index];
  if (above_share) held_to = saturating_add(held_to, status.limit - budget_of(rule, status.limit, around));
  if (above) {
    const Hits alone = saturating_add(status.limit, refunds_.of(ids_[index], counters));
    const bool may_pass_more = slides && status.enforced && counters.value(row) - hits < alone;
    held_to = may_pass_more ? alone : hits_max;
  }
  if (at_once) held_to = saturating_add(counters.value(row), status.remaining);
  ::new (&charges_[charges_count_++])
      Charge{.counter = row,
             .limit = held_to,
             .is_first = is_first,
             .wait_max = std::chrono::milliseconds(slides ? 0 : status.reset_ms),
             .status = static_cast<std::uint8_t>(index)};
  // `when_isolated: share` too, because the cluster may split at any time.
  if (rule.when_isolated == WhenIsolated::share) guard_.follow(row);
  if (rule.admission == Admission::guarded)
    follows_demand(index, around) ? guard_.by_demand().follow(row, counters) : guard_.follow(row);
  if (!slides) return;
  const CounterRow previous = counters.find(ids_[index].previous());
  if (counters.has_own(previous))
    charges_[charges_count_++] =
        Charge{.counter = previous,
               .limit = above ? hits_max : saturating_add(counters.value(previous), status.remaining)};
}

/// What other nodes have counted, as far as this one knows.
static Hits counted_elsewhere(const CounterTable& counters, const CounterId& id) {
  const CounterRow row = counters.find(id);
  return counters.value(row) - counters.own_hits(row);
}

Hits Limiter::book_refund(const CounterId& charged, Hits hits, Hits remaining, std::uint8_t status,
                          const ClusterState& around, CounterTable& counters) {
  const Hits booked = std::min(hits, saturating_sub(counters.value(charged), refunds_.of(charged, counters)));
  if (booked == 0) return 0;
  // The mark first: without it no node would look for the refund.
  const CounterId mark = Refunds::mark_of(charged.window);
  const CounterRow marked = counters.find(mark);
  if (!counters.has_own(marked)) {
    const auto added = counters.add_own(marked, mark, 1, around.wall);
    if (!added) return 0;
    charges_[charges_count_++] = Charge{.counter = *added, .limit = 0, .status = status};
  }
  refunds_.on_mark();
  const auto added = counters.add_own(Refunds::id_of(charged), booked, around.wall);
  if (!added) return 0;
  // Other nodes need it soon if they deny this caller.
  charges_[charges_count_++] =
      Charge{.counter = *added,
             .limit = saturating_add(counters.value(*added), remaining),
             .wait_max = std::chrono::milliseconds(charged.window.remaining_ms(around.wall)),
             .status = status};
  return booked;
}

void Limiter::give_back(std::size_t index, const ClusterState& around, CounterTable& counters) {
  LimitStatus& status = limits_[index];
  const Hits booked = book_refund(ids_[index], given_back_[index], status.remaining,
                                  static_cast<std::uint8_t>(index), around, counters);
  status.used = saturating_sub(status.used, booked);
  status.remaining = saturating_sub(budget_of(*ruled_by_[index], status.limit, around), status.used);
  if (booked < given_back_[index])
    refunds_.wait({.charged = ids_[index],
                   .hits = given_back_[index] - booked,
                   .others = counted_elsewhere(counters, ids_[index]),
                   .remaining = status.remaining,
                   .until = around.now + Refunds::charge_awaited});
}

std::span<const Charge> Limiter::settle_refunds(const ClusterState& around, CounterTable& counters) {
  charges_count_ = 0;
  std::vector<Refunds::Waiting>& waiting = refunds_.waiting();
  for (Refunds::Waiting& refund : waiting) {
    if (charges_count_ + 2 > charges_.size()) break;
    const Hits others = counted_elsewhere(counters, refund.charged);
    const Hits arrived = saturating_sub(others, refund.others);
    if (arrived == 0) continue;
    refund.others = others;
    refund.hits -=
        book_refund(refund.charged, std::min(refund.hits, arrived), refund.remaining, 0, around, counters);
  }
  // They are late already.
  for (std::size_t i = 0; i < charges_count_; ++i) charges_[i].wait_max = {};
  std::erase_if(waiting, [&](const Refunds::Waiting& refund) {
    return refund.hits == 0 || refund.until <= around.now;
  });
  return {charges_.data(), charges_count_};
}

Limiter::Found Limiter::find(const Request& request, WallTime wall, const CounterTable& counters) {
  leases_.begin(request, counters);
  limits_count_ = 0;
  gives_back_ = false;
  truncated_ = leases_.end() != LeaseEnd::repeated && !match(request, wall);
  for (std::size_t i = 0; i < limits_count_; ++i)
    rows_[i] = limits_[i].unlimited ? no_counter_row : counters.expect(ids_[i]);
  return {.counters = {ids_.data(), limits_count_}, .rows = {rows_.data(), limits_count_}};
}

CountedDecision Limiter::look(const Request& request, const ClusterState& around,
                              const CounterTable& counters) {
  find(request, around.wall, counters);
  CountedDecision decision = judge_all(around, counters);
  decision.tightest = tightest(decision.allowed);
  return decision;
}

void Limiter::excuse_quotas() {
  const std::span<LimitStatus> all(limits_.data(), limits_count_);
  bool has_room = false;
  for (std::size_t i = 0; i < all.size() && !has_room; ++i) {
    // One alternative is all limits of one rule for one caller.
    const auto denies_it = [&](const LimitStatus& other) {
      return other.rule_index == all[i].rule_index && other.descriptors == all[i].descriptors &&
             !other.allowed && other.enforced;
    };
    has_room =
        ruled_by_[i]->quota_mode && !all[i].unlimited && std::none_of(all.begin(), all.end(), denies_it);
  }
  for (std::size_t i = 0; i < all.size() && has_room; ++i)
    if (ruled_by_[i]->quota_mode && all[i].enforced) {
      all[i].allowed = true;  // `denial` still says that it is used up
      all[i].exceeded = false;
    }
}

inline CountedDecision Limiter::judge_all(const ClusterState& around, const CounterTable& counters) {
  CountedDecision decision;
  decision.counters = {ids_.data(), limits_count_};
  decision.truncated = truncated_;
  charges_count_ = 0;
  bool all_allow = true;
  bool only_costs = true;
  bool has_spent_quota = false;
  for (std::size_t i = 0; i < limits_count_; ++i) {
    judge(i, limits_[i], around, counters);
    has_spent_quota = has_spent_quota || (!limits_[i].allowed && ruled_by_[i]->quota_mode);
  }
  if (has_spent_quota) [[unlikely]]
    excuse_quotas();
  for (std::size_t i = 0; i < limits_count_; ++i) {
    const LimitStatus& status = limits_[i];
    if (status.allowed) continue;
    all_allow = false;
    if (!status.enforced) continue;
    decision.allowed = false;
    only_costs = only_costs && status.exceeded;
  }
  decision.learned = decision.allowed && !all_allow;
  decision.exceeded = !decision.allowed && only_costs;
  decision.limits = std::span<const LimitStatus>(limits_.data(), limits_count_);
  return decision;
}

CountedDecision Limiter::decide(const Request& request, const ClusterState& around, CounterTable& counters) {
  find(request, around.wall, counters);
  return decide_found(around, counters);
}

CountedDecision Limiter::decide_found(const ClusterState& around, CounterTable& counters, BeginsCall begins) {
  CountedDecision decision = judge_all(around, counters);
  tallies_.on_decision(decision.limits, domain_number_);
  for (std::size_t i = 0; i < limits_count_; ++i) {
    if (begins == BeginsCall::no && limits_[i].window_s == 0) continue;
    const Hits hits = decision.allowed ? limits_[i].hits : incurred_[i];
    if (hits > 0 && !limits_[i].unlimited) count(i, hits, around, counters);
    // A share can shrink after its hits were put off. They would hold this node back until the next flush.
    if (const CounterRow row = rows_[i]; hits == 0 && limits_[i].denial == Denial::held_back &&
                                         follows_demand(i, around) && counters.has_own(row) &&
                                         counters.own_hits(row) > counters.own_published(row))
      charges_[charges_count_++] = Charge{.counter = row, .limit = 0};
    if (!gives_back_ || given_back_[i] == 0 || limits_[i].unlimited) continue;
    if (leases_.end() == LeaseEnd::ended)
      leases_.refunds().push_back({.key = ids_[i].key, .hits = given_back_[i]});
    else
      give_back(i, around, counters);
  }
  if (leases_.is_busy() && begins == BeginsCall::yes) [[unlikely]]
    finish_calls(decision, around, counters);
  decision.charges = {charges_.data(), charges_count_};
  decision.tightest = tightest(decision.allowed);  // after `count`, which changes `remaining`
  return decision;
}

inline const LimitStatus* Limiter::tightest(bool allowed) const {
  const LimitStatus* best = nullptr;
  for (std::size_t i = 0; i < limits_count_; ++i) {
    const LimitStatus& status = limits_[i];
    if (status.unlimited || (!allowed && (status.allowed || !status.enforced))) continue;
    if (best == nullptr || (allowed ? has_less_left(status, *best) : waits_longer(status, *best)))
      best = &status;
  }
  return best;
}

}  // namespace starling
