/// `starling keygen`: creates a key that encrypts the packets between nodes, or prints the ids of existing
/// keys. Needs no node.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_keygen(CLI::App& app, int& exit_code);

}  // namespace starling::cli
