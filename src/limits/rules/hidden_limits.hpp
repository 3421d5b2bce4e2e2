/// Finds rules that can never allow their amount, because a wider rule allows the same callers less.
///
/// All rules that match a request apply to it. People who expect the narrowest rule to win write a higher
/// limit as a rule of its own, which then changes nothing. Only certain cases are found: any setting that
/// might let the caller past the wider rule, or that gives the higher limit another purpose, ends the search.
#pragma once

#include <vector>

#include "rules/rules.hpp"

namespace starling {

struct HiddenLimit {
  const Rule* rule = nullptr;
  Hits amount = 0;
  const Rule* wider = nullptr;
  Hits wider_amount = 0;
};

/// At most one for each rule, in the order of the rules. The result points into `rules`.
/// Shape: a bounded number of comparisons, so among thousands of rules it may miss some.
std::vector<HiddenLimit> find_hidden_limits(const RuleSet& rules);

}  // namespace starling
