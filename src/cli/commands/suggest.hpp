/// `starling suggest`: which limit a rule should have, by what its callers have used.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_suggest(CLI::App& app, int& exit_code);

}  // namespace starling::cli
