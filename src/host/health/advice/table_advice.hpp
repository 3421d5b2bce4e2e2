/// Advice about the table of counters: how full it is, which rule fills it, and what a larger one costs.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_table(const NodeStatus& status, AdviceList& out);

}  // namespace starling
