#include "limiter/estimates.hpp"

#include <algorithm>

namespace starling {
namespace {

/// The check cannot know which part of the input is cached.
Hits estimate_in(LimitUnit unit, const TokenEstimate& estimate) {
  const Hits input = unit == LimitUnit::output_tokens ? 0 : estimate.input;
  const Hits output = unit == LimitUnit::tokens || unit == LimitUnit::output_tokens ? estimate.output : 0;
  return std::clamp<Hits>(saturating_add(input, output), 1, hits_per_request_max);
}

/// Under fair shares, a few calls with a huge `max_tokens` must not empty the bucket for all other callers.
Hits output_max(const AppliedLimit& limit, const AppliedLimits& applied) {
  constexpr Hits calls_per_burst_min = 16;
  for (const AppliedLimit& other : applied.all) {
    const AppliedLimit& bucket = limit.meter.is_bucket() ? limit : other;
    const AppliedLimit& share = limit.meter.is_bucket() ? other : limit;
    if (bucket.meter.is_bucket() && share.rule->shrinks_with == bucket.rule->name &&
        other.status.unit == limit.status.unit)
      return bucket.status.limit / calls_per_burst_min;
  }
  return hits_per_request_max;
}

Hits reservation_max(const AppliedLimit& limit, Hits left) {
  constexpr std::uint32_t rate_window_s_max = 60;
  const bool is_rate =
      limit.meter.is_bucket() || limit.per_s() <= rate_window_s_max || !limit.rule->shrinks_with.empty();
  // If a rate let large calls pass on a small rest, their reports would leave it in debt.
  if (is_rate && limit.rule->ban_s.empty()) return std::max({left / 2, limit.status.limit / 8, Hits{1}});
  // Here a denial lasts long, so calls that begin at many nodes at once must leave something.
  return std::max<Hits>(left / 32, 1);
}

}  // namespace

void reserve_estimate(const TokenEstimate& estimate, AppliedLimits& applied, const Usage& usage,
                      WallTime wall, const CounterTable& counters) {
  ClusterState cluster;  // a balance needs more than the time only for `expected_cost` and `at_once`
  cluster.wall = wall;
  for (AppliedLimit& limit : applied.all) {
    LimitStatus& status = limit.status;
    // A calendar limit is a bill, on which the estimate of a lost call must not stay.
    if (!limit.begins_call || status.hits == 0 || !takes_estimates(*limit.rule) ||
        status.kind() != LimitKind::fixed)
      continue;
    const Hits left = saturating_sub(status.limit, usage.balance(limit.account(), cluster, counters).used());
    const TokenEstimate likely{.input = estimate.input,
                               .output = std::min(estimate.output, output_max(limit, applied))};
    status.hits = std::min(estimate_in(status.unit, likely), reservation_max(limit, left));
    limit.is_estimated = true;
  }
}

}  // namespace starling
