/// `starling override load`: sets the runtime overrides of a file.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_override_load(CLI::App& parent, int& exit_code);

}  // namespace starling::cli
