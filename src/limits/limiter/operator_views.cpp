#include "limiter/operator_views.hpp"

#include <algorithm>

#include "limiter/fair_shares.hpp"

namespace starling {

std::vector<RuleFigures> rule_figures_of(Limiter& limiter, const ClusterState& around,
                                         const CounterTable& counters) {
  const std::vector<Rule>& rules = limiter.rules().rules;
  const RuleIndex& index = limiter.index();

  std::vector<RuleFigures> all(std::min(rules.size(), RuleTallies::tallies_max));
  for (std::uint32_t rule = 0; rule < all.size(); ++rule) {
    all[rule] = {.terms = index.usual_terms(rule), .spent = limiter.usage().spending().of(index.tag(rule))};
    if (!rules[rule].shrinks_with.empty())
      all[rule].present_part = present_part_of(limiter, rule, {}, around, counters);
  }
  return all;
}

std::optional<double> present_part_of(Limiter& limiter, std::uint32_t rule, const Descriptor& caller,
                                      const ClusterState& around, const CounterTable& counters) {
  const Rule& shrinking = limiter.rules().rules[rule];
  const ShareMode mode{.is_learning = limiter.index().terms(rule, caller).learning,
                       .has_estimates = limiter.model_calls().gets_estimates(shrinking)};
  return present_part(shrinking, mode, caller, limiter.finder(), limiter.usage(), around, counters);
}

std::vector<Limit> meters_of(const Limiter& limiter, std::uint32_t rule, std::optional<Hits> burst) {
  const OverrideSummary* overrides = limiter.index().summary(rule);
  std::vector<Limit> all = overrides == nullptr ? std::vector<Limit>() : overrides->meters(burst);

  const std::span<const Limit> written = limiter.rules().rules[rule].limits;
  for (const auto limits : {written, limiter.index().usual_terms(rule).limits})
    for (const Limit& limit : limits)
      if (limit.burst == burst.value_or(limit.burst)) all.push_back(limit);
  return all;
}

std::set<std::uint32_t> blocks_of(Limiter& limiter, const Request& request, WallTime wall) {
  AppliedLimits applied;
  limiter.finder().find(request, wall, wall, applied);

  std::set<std::uint32_t> ids;
  limiter.finder().for_each_block(request, applied,
                                  [&](std::uint32_t id, std::uint64_t, std::string_view) { ids.insert(id); });
  return ids;
}

}  // namespace starling
