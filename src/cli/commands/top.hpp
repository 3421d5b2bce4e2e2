/// `starling top`: shows the callers with the most hits in the cluster, as one node sees them.
///
/// The node answers at once and reports if the answer is incomplete: it may still wait for names from its
/// peers, or still read a large table. The command then queries again for up to 300 ms, so that people see
/// names instead of keys.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand. `exit_code`: see `add_commands`.
void add_top(CLI::App& app, int& exit_code);

}  // namespace starling::cli
