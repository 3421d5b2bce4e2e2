/// `starling simulate`: predicts how a cluster behaves. It runs real engines on a virtual network, in this
/// process.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand. Parsing the command line runs it if it was chosen and stores its exit code in
/// `exit_code`. An invalid value is a CLI::ValidationError that names the flag, what was expected and what
/// was found.
void add_simulate(CLI::App& app, int& exit_code);

}  // namespace starling::cli
