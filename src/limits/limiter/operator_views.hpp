/// What commands and metrics ask a limiter about its rules. None of it counts, or takes part in a decision.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "limiter/limiter.hpp"
#include "limiter/rule_figures.hpp"

namespace starling {

/// The figures of each rule that has a tally. They are valid until rules or runtime overrides change.
std::vector<RuleFigures> rule_figures_of(Limiter& limiter, const ClusterState& around,
                                         const CounterTable& counters);

/// As `present_part` in `fair_shares.hpp`.
std::optional<double> present_part_of(Limiter& limiter, std::uint32_t rule, const Descriptor& caller,
                                      const ClusterState& around, const CounterTable& counters);

/// As in `OverrideSummary`, with the limits of the rule itself. Some may be repeated.
std::vector<Limit> meters_of(const Limiter& limiter, std::uint32_t rule, std::optional<Hits> burst = {});

/// The ids of the runtime overrides that block this request.
std::set<std::uint32_t> blocks_of(Limiter& limiter, const Request& request, WallTime wall);

}  // namespace starling
