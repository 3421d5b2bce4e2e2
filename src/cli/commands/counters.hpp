/// `starling counters`: what a caller has used, and setting it.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_counters(CLI::App& app, int& exit_code);

}  // namespace starling::cli
