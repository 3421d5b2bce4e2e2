/// Advice from comparing what the rules and `--attributes` need with what gateways send.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "health/advice/advice_list.hpp"
#include "limiter/rule_tallies.hpp"

namespace starling {

/// The names of the rules that no request has matched, once other rules have had many.
std::vector<std::string> never_matched(std::span<const RuleTally> tallies);

void advise_on_arrivals(const NodeStatus& status, AdviceList& out);

}  // namespace starling
