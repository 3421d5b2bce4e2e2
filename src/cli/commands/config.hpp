/// `starling config`: checks and converts configuration files without a node.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds `config` with `config validate`, and returns `config`, so that callers can add more subcommands.
/// Parsing the command line runs `validate` if it was chosen and stores its exit code in `exit_code`: 0 no
/// errors, 1 errors.
CLI::App* add_config(CLI::App& app, int& exit_code);

}  // namespace starling::cli
