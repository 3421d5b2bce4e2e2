/// Tells a client in one sentence why its request is denied, and how long to wait.
#pragma once

#include <string>

#include "starling/request.hpp"

namespace starling {

/// Appends only printable ASCII without quotes and backslashes, so the text needs no escaping in JSON.
/// `tightest`: as `RankedLimits` has it.
void append_denial_reason(std::string& out, const Decision& decision, const LimitStatus* tightest);

}  // namespace starling
