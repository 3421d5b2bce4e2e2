#include "limiter/model_calls.hpp"

namespace starling {

void ModelCalls::on_rules(const RuleSet& rules, const RuleIndex& index) {
  last_quarter_.on_rules(rules);
  vendor_levels_.on_rules(rules, index);
}

void ModelCalls::prepare(const TokenEstimate& estimate, AppliedLimits& applied, WallTime wall,
                         const CounterTable& counters) {
  vendor_levels_.find(applied, wall, counters);
  if (estimate.input == 0 && estimate.output == 0) return;

  has_seen_estimate_ = true;
  last_quarter_.find_overdrafts(applied, wall, counters);
  reserve_estimate(estimate, applied, usage_, wall, counters);
}

void ModelCalls::prepare_view(AppliedLimits& applied, WallTime wall, const CounterTable& counters) const {
  if (!has_seen_estimate_) return;
  for (AppliedLimit& limit : applied.all) limit.is_estimated = takes_estimates(*limit.rule);
  last_quarter_.find_overdrafts(applied, wall, counters);
}

}  // namespace starling
