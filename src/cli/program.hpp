/// The whole command line of `starling`: defines all commands, and runs the chosen one.
#pragma once

#include <map>
#include <string>

namespace starling::cli {

/// `starling node`, which uses more than this folder may (`app/node_process.hpp`).
using RunNode = int (*)(const std::map<std::string, std::string>& flags, bool as_reference);

/// Returns the exit code.
int run_program(int argc, char** argv, RunNode run_node);

}  // namespace starling::cli
