/// `starling completion bash|zsh|fish`: prints a script that completes commands, options, option values from
/// a fixed list, and file names. The script is generated from the command tree; it runs no command and asks
/// no node.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "cli/syntax/command_tree.hpp"

namespace starling::cli {

std::string bash_completion(const CommandSpec& tree);
std::string zsh_completion(const CommandSpec& tree);
std::string fish_completion(const CommandSpec& tree);

/// Adds `completion`. `app` must outlive the parsing.
void add_completion(CLI::App& app, int& exit_code);

}  // namespace starling::cli
