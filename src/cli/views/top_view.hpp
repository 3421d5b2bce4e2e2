/// Renders `/v1/top`. A pure function of the JSON, as in views.hpp.
#pragma once

#include <span>
#include <string>

#include "cli/terminal/output.hpp"

namespace starling::cli {

/// A table with PRINCIPAL RULE LIMIT USED USAGE DENIED(HERE), and a summary line. `wide` adds what a limit in
/// learning mode would have denied, the hits above limits, the key, and the hits that each node counted. A
/// caller without a name is shown as `#key`.
std::string render_top(const Json& document, bool wide, const Paint& paint = {});

/// One document with the rows of all `lists` in their order, each caller once.
Json joined_top(std::span<const Json> lists, std::size_t rows_max);

}  // namespace starling::cli
