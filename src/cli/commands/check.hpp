/// `starling check`: sends a request to a node as a gateway would, and shows the decision and its reasons.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand. `exit_code`: see `add_commands`.
void add_check(CLI::App& app, int& exit_code);

}  // namespace starling::cli
