/// Advice about nodes that this node does not reach: DNS, other keys or cluster names, closed ports, silence.
///
/// Each missing node is listed once, under the best reason that is known. A node whose packets are refused is
/// not silent, and a node that is alone for that reason has no network to check.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_reach(const NodeStatus& status, AdviceList& out);

}  // namespace starling
