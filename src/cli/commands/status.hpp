/// The subcommands `peers`, `status`, `nodes` and `doctor`, which show the state of a node and its cluster.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommands. Parsing the command line runs the chosen one and stores its exit code in
/// `exit_code`: 0 done, 1 failed, 3 denied or not ready.
void add_commands(CLI::App& app, int& exit_code);

}  // namespace starling::cli
