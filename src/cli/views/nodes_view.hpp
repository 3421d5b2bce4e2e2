/// Renders `/v1/nodes` as text for people.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"

namespace starling::cli {

/// One row for each node, and a line with the sums. A dash stands for what a node has not told.
std::string render_nodes(const Json& document, bool wide, const Paint& paint = {});

}  // namespace starling::cli
