/// `starling fingerprint`: prints the text that nodes show instead of a secret. Needs no node.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_fingerprint(CLI::App& app, int& exit_code);

}  // namespace starling::cli
