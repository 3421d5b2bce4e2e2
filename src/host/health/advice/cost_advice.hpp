/// Advice about the costs of calls: they do not arrive, or their models have no price.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_costs(const NodeStatus& status, AdviceList& out);

}  // namespace starling
