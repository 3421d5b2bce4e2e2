/// Renders the answer to `starling check`: the rules that matched, the limit that decided, and the hits that
/// each node counted. Pure functions of the JSON, as in views.hpp.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"

namespace starling::cli {

/// The verdict and a table of all limits that applied; the deciding one is marked. `wide` adds where each
/// limit is set and, if `document` has `shares`, the hits that each node counted.
std::string render_check(const Json& document, bool wide, const Paint& paint = {});

/// Builds the `shares` for `render_check` from `/v1/counters` of the same request and the node names in
/// `/v1/peers`.
Json shares_of(const Json& counters, const Json& peers);

}  // namespace starling::cli
