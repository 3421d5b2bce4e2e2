/// Tells a client in one sentence why its request is denied, and how long to wait.
#pragma once

#include <string>

#include "starling/request.hpp"

namespace starling {

/// True if the request would pass as soon as one of its caller's calls has ended.
bool is_denied_by_running_calls(const Decision& decision);

/// Appends the inside of a JSON string. Only the `message` of a rule can have characters that are escaped
/// there. `tightest`: as `RankedLimits` has it.
void append_denial_reason(std::string& out, const Decision& decision, const LimitStatus* tightest);

}  // namespace starling
