/// Advice on what rules do to callers: denials, bans, missing keys and runtime switches.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_effects(const NodeStatus& status, AdviceList& out);

/// What all views say in place of "All is well" while listed nodes have stopped, or rules deny much or are
/// switched off; otherwise empty.
std::string headline_of(const NodeStatus& status, const std::vector<Advice>& advice);

}  // namespace starling
