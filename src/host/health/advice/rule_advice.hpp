/// Advice about rules that do not match the requests that they are written for.
#pragma once

#include <string>

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_rules(const NodeStatus& status, AdviceList& out);

/// For the log: the keys or the domain of unmatched requests, and what the rules need. Empty if there were no
/// such requests.
std::string describe_unmatched(const UnmatchedViews& views);

}  // namespace starling
