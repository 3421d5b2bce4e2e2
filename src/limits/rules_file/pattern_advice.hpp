/// Finds values in the syntax of other routers, such as `/api/.*`, `/product/{id}` and `POST|PUT`.
///
/// Any text is a valid value, so such a rule would be accepted and then match no request.
#pragma once

#include <string>

#include "rules/matcher.hpp"

namespace starling {

/// What is probably meant, and how to write it. Empty if nothing is odd.
std::string pattern_advice(const Matcher& matcher);

}  // namespace starling
