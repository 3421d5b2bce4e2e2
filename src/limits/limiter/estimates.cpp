#include "limiter/estimates.hpp"

#include <algorithm>
#include <bit>
#include <optional>

namespace starling {
namespace {

bool counts_output(LimitUnit unit) {
  return unit == LimitUnit::tokens || unit == LimitUnit::output_tokens;
}

/// The check cannot know which part of the input is cached.
Hits estimate_in(LimitUnit unit, const TokenEstimate& estimate) {
  const Hits input = unit == LimitUnit::output_tokens ? 0 : estimate.input;
  const Hits output = counts_output(unit) ? estimate.output : 0;
  return std::clamp<Hits>(saturating_add(input, output), 1, hits_per_request_max);
}

struct FairShare {
  const AppliedLimit* bucket = nullptr;
  const AppliedLimit* share = nullptr;
  Hits bucket_used = 0;
};

/// The pair of limits that `limit` is one of.
std::optional<FairShare> fair_share_of(const AppliedLimit& limit, const AppliedLimits& applied) {
  for (const AppliedLimit& other : applied.all) {
    const AppliedLimit& bucket = limit.meter.is_bucket() ? limit : other;
    const AppliedLimit& share = limit.meter.is_bucket() ? other : limit;
    if (bucket.meter.is_bucket() && share.rule->shrinks_with == bucket.rule->name &&
        other.status.unit == limit.status.unit)
      return FairShare{.bucket = &bucket, .share = &share};
  }
  return std::nullopt;
}

/// The output to reserve before any similar call is reported. The bucket must expect long responses, but
/// guesses must not fill its last quarter. In a share the guess starts low and grows with each call, so that
/// a few calls do not make a quiet caller busy.
Hits first_guess(const AppliedLimit& limit, Hits used, Hits most, Hits burst) {
  const Hits guess = limit.meter.is_bucket()
                         ? std::max(most / 8, saturating_sub(burst - limit.last_quarter().burst, used))
                         : used - used / 4;
  return std::min(most, std::max(guess, burst / 256));
}

/// Short responses are reported first, so known costs count double. The guess counts as one more call.
Hits learned_output(const Calls::KnownCosts& known, Hits guess) {
  return (guess + 2 * known.sum) / (1 + known.calls);  // counters are below 2^60
}

/// Also marks a share, so that the report of this call is learned.
Hits likely_output(const TokenEstimate& estimate, AppliedLimit& limit, Hits used, const FairShare& fair,
                   const auto& known_costs) {
  const Hits burst = fair.bucket->status.limit;
  // Calls that begin at several nodes at once must not empty the bucket.
  const Hits most = std::min(estimate.output, burst / 12);
  // A small maximum does no harm. This leaves a caller at most eight classes.
  if (most <= burst / 1024) return most;
  const auto output_class = static_cast<std::uint8_t>(std::bit_width(most));
  if (fair.share == &limit) limit.output_class = output_class;
  // A maximum above the burst is a default of the client, and no sign of a long response.
  const Hits guess = first_guess(limit, used, estimate.output > burst ? burst / 32 : most, burst);
  const Holder similar = fair.share->similar_calls(output_class);
  // The bucket must notice quickly that responses have grown. In a share, one long response must change
  // little. But a caller that has drained the bucket must not pass for quiet and take the last quarter too.
  const bool favors_long =
      limit.meter.is_bucket() || fair.bucket_used > burst - fair.bucket->last_quarter().burst;
  const std::uint64_t state = favors_long ? similar.group : similar.caller;
  return std::min(most, learned_output(known_costs(state, similar.rule), guess));
}

/// A large estimate that is too high stops its caller while the bucket refills, and its refund then finds the
/// bucket full. A caller that is alone would lose over a tenth of the rate.
Hits halved_if_large(Hits tokens, Hits burst) {
  return std::min(tokens, std::max(tokens - tokens / 2, burst / 8));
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
    const Hits used = usage.balance(limit.account(), cluster, counters).used() - limit.overdraft;
    TokenEstimate likely = estimate;
    auto fair = fair_share_of(limit, applied);
    if (fair && counts_output(status.unit)) {
      fair->bucket_used = usage.balance(fair->bucket->account(), cluster, counters).used();
      const auto known_costs = [&](std::uint64_t state, RuleTag rule) {
        return usage.calls().known_costs(state, rule, wall, counters);
      };
      likely.output = likely_output(estimate, limit, used, *fair, known_costs);
    }
    const Hits tokens = estimate_in(status.unit, likely);
    status.hits = std::min(fair ? halved_if_large(tokens, fair->bucket->status.limit) : tokens,
                           reservation_max(limit, saturating_sub(status.limit, used)));
    limit.is_estimated = true;
  }
}

}  // namespace starling
