/// Advice about the table of counters: how full it is, which rule fills it, and what a larger one costs.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_table(const NodeStatus& status, AdviceList& out);
/// Empty unless the settings let the node grow beyond its memory limit.
std::string memory_warning(const NodeStatus& status);

}  // namespace starling
