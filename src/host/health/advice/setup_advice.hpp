/// Advice about a setup in which all works, and yet a limit does not hold.
///
/// Each of these may be meant, so they are notes and wake no operator. `starling doctor` fails on most.
#pragma once

#include <string>
#include <vector>

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

/// The rules that runtime overrides make unlimited for all callers, or for some since more than a day and
/// without an end.
std::vector<NodeStatus::Lifted> lifted_rules(const OverrideTable& overrides, WallTime wall);
/// The first rule with a monthly limit, else with a window of more than a day; empty if there is none.
std::string rule_with_long_window(const RuleSet& rules);

void advise_on_setup(const NodeStatus& status, AdviceList& out);

}  // namespace starling
