/// Commands that change rules at runtime, on all nodes: `override set|list|delete`, `learning
/// on|off|clear|status`, `enforce` and `ignore` with add|remove|list.
///
/// Each change is one request to one node, which sends it to its peers. The command prints the effect in one
/// line. It warns if the effect is smaller than expected: an override without effect on this node, rules that
/// still deny after `learning on`, or rules that still learn after `learning off`.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

/// Adds the subcommands. `exit_code`: see `add_commands`.
void add_runtime(CLI::App& app, int& exit_code);

}  // namespace starling::cli
