/// What the metrics show of a rule besides its verdicts.
#pragma once

#include "rules/rule_overrides.hpp"
#include "usage/spending.hpp"

namespace starling {

struct RuleFigures {
  Terms terms;  ///< of callers without an override of their own
  Spending::Totals spent;
  std::optional<double> present_part = {};  ///< under `shrinks_with`, if all callers share one bucket
};

}  // namespace starling
