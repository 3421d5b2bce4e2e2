/// `starling manual`: completes manual pages with the options of the command line, so that pages and parser
/// always match.
///
/// A template is a hand-written page in mdoc. A line `.\" @common` in it is replaced by the options that many
/// commands share, `.\" @commands except A B` by sections for all commands but A and B, and `.\" @options A`
/// by the options of the command A.
#pragma once

#include <CLI/CLI.hpp>
#include <expected>
#include <string>
#include <string_view>

#include "cli/syntax/command_tree.hpp"

namespace starling::cli {

/// Fills in the template `page`. An error is one line that names the marker or command that does not exist.
std::expected<std::string, std::string> manual_page(std::string_view page, const CommandSpec& tree);

/// Adds `manual TEMPLATE`, which only the build uses; --help does not show it. `app` must outlive the
/// parsing.
void add_manual(CLI::App& app, int& exit_code);

}  // namespace starling::cli
