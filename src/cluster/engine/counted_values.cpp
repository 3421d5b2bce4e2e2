#include "engine/counted_values.hpp"

#include <algorithm>
#include <utility>

#include "limiter/operator_views.hpp"
#include "rules/matching.hpp"
#include "usage/lease.hpp"

namespace starling {
namespace {

/// A load has thousands of overrides, and every node logs each. So after this many searches under a rule in
/// one second, the work for one override must not grow with the rules.
constexpr std::size_t searches_per_second_max = 10'000;
constexpr std::size_t rules_always_searched = 16;

/// The entries by which `rule` would tell the subject's caller from others. A pattern names no single caller.
std::vector<Entry> caller_entries_in(const RuntimeOverride& subject, const Rule& rule) {
  std::vector<Entry> entries;
  for_each_caller_key(rule, [&](std::string_view key) {
    const auto matcher = std::ranges::find(subject.match, key, &Matcher::key);
    if (!subject.principal.empty())
      entries.push_back({.key = key, .value = subject.principal});
    else if (matcher != subject.match.end() && matcher->kind == Matcher::Kind::equal)
      entries.push_back({.key = key, .value = matcher->text});
  });
  return entries;
}

/// The counters that a caller can have under a rule now. `more_limits` may be those of a deleted override.
std::vector<CounterId> possible_counters(std::uint32_t rule, const Descriptor& caller,
                                         std::span<const Limit> more_limits, Limiter& limiter,
                                         WallTime wall) {
  const auto state = limiter.callers().caller_state(rule, caller);
  if (!state) return {};
  const LeasedBudget budget{.holder = {.caller = *state, .rule = limiter.index().tag(rule)}};

  std::vector<Limit> limits = meters_of(limiter, rule);
  for (const std::span<const Limit> more : {limiter.index().terms(rule, caller).limits, more_limits})
    limits.insert(limits.end(), more.begin(), more.end());

  std::vector<CounterId> ids{ban_counter(limiter.hash(), {*state, budget.holder.rule}, wall)};
  for (const Limit& limit : limits) {
    const LeasedLimit now{
        .requests = limit.requests,
        .window_s = limit.window_s,
        .began_s = limit.calendar == no_calendar ? 0 : period_at(limit.calendar, wall).start_s,
        .burst = limit.burst,
        .delay_ms = limit.delay_ms};
    ids.push_back(budget.account(now, limiter.hash(), wall).counter);
  }
  return ids;
}

}  // namespace

std::vector<std::string> CountedValues::find(const RuntimeOverride& subject, WallTime wall) {
  if (const std::uint64_t second = ms_since_epoch(wall) / 1000; std::exchange(second_, second) != second)
    searches_in_second_ = 0;

  // What an operator has set is no charge, and proves no check.
  const auto is_charged = [&](const CounterId& id) {
    return limiter_.usage().booked(id, counters_).charged > 0 ||
           limiter_.usage().booked(id.previous(), counters_).charged > 0;
  };

  std::vector<std::string> values;
  const auto look_under = [&](std::uint32_t rule) {
    const std::vector<Entry> entries = caller_entries_in(subject, limiter_.rules().rules[rule]);
    if (entries.empty()) return;
    ++searches_in_second_;
    if (std::ranges::none_of(possible_counters(rule, {entries}, subject.limits, limiter_, wall), is_charged))
      return;
    for (const Entry& entry : entries)
      if (!secrets_.is_secret(entry.key, entry.value)) values.emplace_back(entry.value);
  };

  if (const auto rule = limiter_.find_rule(subject.rule)) look_under(*rule);
  if (!subject.rule.empty()) return values;

  const std::size_t last = std::max(searches_per_second_max, searches_in_second_ + rules_always_searched);
  for (std::uint32_t rule = 0; rule < limiter_.rules().rules.size() && searches_in_second_ < last; ++rule)
    look_under(rule);
  return values;
}

}  // namespace starling
