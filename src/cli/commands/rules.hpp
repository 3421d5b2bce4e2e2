/// `starling rules`: shows the rules that a node enforces now, and where each value is set.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommand. `exit_code`: see `add_commands`.
void add_rules(CLI::App& app, int& exit_code);

/// The path of the admin API for the rule `rule`; empty: for all rules.
std::string rules_target(const std::string& rule);

}  // namespace starling::cli
