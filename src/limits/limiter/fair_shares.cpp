#include "limiter/fair_shares.hpp"

#include <algorithm>
#include <cmath>

#include "rules/matching.hpp"

namespace starling {
namespace {

double part_left_by(Hits burst, const Balance& balance) {
  const double of_half = std::min(
      1.0, 2 * static_cast<double>(saturating_sub(burst, balance.used())) / static_cast<double>(burst));
  return of_half * of_half;
}

/// A bucket in learning mode must not make another rule deny.
bool is_shrunk_by(const Rule& rule, bool is_learning, const AppliedLimit& shared) {
  return shared.meter.is_bucket() && (shared.status.enforced || is_learning) &&
         shared.rule->name == rule.shrinks_with;
}

/// Reports and refunds are about calls that have passed.
bool asks_for_room(const AppliedLimit& limit) {
  return limit.incurred == 0 && (limit.status.hits > 0 || (!limit.has_cost && limit.given_back == 0));
}

/// In learning mode the request passes. If it emptied the bucket, quiet callers would look denied too.
void spare_learning_buckets(const Rule& rule, AppliedLimits& applied) {
  for (AppliedLimit& shared : applied.all) {
    if (shared.status.enforced || !is_shrunk_by(rule, true, shared)) continue;
    shared.is_spared = true;
    shared.begins_call = false;
  }
}

}  // namespace

Hits shrunk(Hits limit, double part) {
  return static_cast<Hits>(std::ceil(static_cast<double>(limit) * part));  // limits are below 2^53
}

bool shrink_limits(AppliedLimits& applied) {
  bool all_allow = true;
  for (AppliedLimit& limit : applied.all) {
    LimitStatus& status = limit.status;
    if (limit.rule->shrinks_with.empty() || status.kind() != LimitKind::fixed) continue;
    double part = 1;
    for (const AppliedLimit& shared : applied.all)
      if (is_shrunk_by(*limit.rule, !status.enforced, shared))
        part = std::min(part, part_left_by(shared.status.limit, shared.judged.balance));
    const Hits allowed = shrunk(status.limit, part);
    status.shrunk_by = status.limit - allowed;
    if (!asks_for_room(limit)) continue;
    // The cost of this request is left out, or cheap requests would always come before it.
    if (status.allowed && status.shrunk_by > 0 && status.used >= allowed) {
      status.denial = Denial::crowded;
      status.allowed = false;
      all_allow = false;
    }
    if (!status.allowed && !status.enforced) spare_learning_buckets(*limit.rule, applied);
  }
  return all_allow;
}

std::optional<double> present_part(const Rule& rule, bool is_learning, const Descriptor& caller,
                                   LimitFinder& finder, const Usage& usage, const ClusterState& around,
                                   const CounterTable& counters) {
  const auto index = rule.shrinks_with.empty() ? std::nullopt : finder.index().find_rule(rule.shrinks_with);
  if (!index) return std::nullopt;
  const Rule& shared_rule = finder.rules().rules->rules[*index];
  bool is_known = std::ranges::all_of(shared_rule.match, [&](const Matcher& matcher) {
    return find_entry(caller, matcher.key) == nullptr || fits(std::span(&matcher, 1), caller);
  });
  for_each_caller_key(shared_rule, [&](std::string_view key) {
    const Entry* entry = find_entry(caller, key);
    is_known = is_known && entry != nullptr && !is_fingerprint(entry->value);
  });
  if (!is_known) return std::nullopt;
  AppliedLimits applied;
  finder.find_of_rule(*index, caller, around.wall, applied);
  double part = 1;
  for (const AppliedLimit& shared : applied.all)
    if (is_shrunk_by(rule, is_learning, shared))
      part = std::min(part,
                      part_left_by(shared.status.limit, usage.balance(shared.account(), around, counters)));
  return part;
}

}  // namespace starling
