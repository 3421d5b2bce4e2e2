/// `starling usage`: lists what every caller of the calendar limits has used in this period or the last one.
///
/// It reads all pages before it prints, so that an error leaves no part of a list in a file.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand. `exit_code`: see `add_commands`.
void add_usage(CLI::App& app, int& exit_code);

}  // namespace starling::cli
