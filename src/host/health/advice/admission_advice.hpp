/// Advice about rules whose `admission` cannot keep its promise.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

AdmissionFacts admission_facts(const RuleSet& rules, Duration strict_wait);

void advise_on_admission(const NodeStatus& status, AdviceList& out);

}  // namespace starling
