/// Adds up the counts of each rule, so that `starling verify` can see what its requests cost other callers.
///
/// The command does not know under which keys a gateway counts them, and a list of all counters would be too
/// long. So a rule's counters are divided into groups by their hash. Other traffic can only add to a group.
#pragma once

#include "engine/view.hpp"
#include "limiter/limiter.hpp"

namespace starling {

/// Reads one page, and leaves out rules that deny nothing. `from` is 0, or the `next` of the previous page.
/// Pages go through the table limit by limit. In the order of rows, each page would repeat nearly all groups.
RuleSums sum_by_rule(Limiter& limiter, const CounterTable& counters, std::uint64_t from, WallTime wall);

}  // namespace starling
