/// `starling ban list` and `starling ban lift`.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_bans(CLI::App& app, int& exit_code);

}  // namespace starling::cli
