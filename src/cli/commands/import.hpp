/// `starling config import`: converts the rate limits of other projects to a rules file.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand to `config`. Parsing the command line runs it if it was chosen and stores its exit
/// code in `exit_code`: 0 done, with or without notes; 1 invalid input, or with --strict anything that was
/// not carried over.
void add_import(CLI::App& config, int& exit_code);

}  // namespace starling::cli
