/// All commands, options and arguments as plain data, read from CLI11. Shell completion and manual pages are
/// generated from it, so they always match the parser.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace starling::cli {

struct OptionSpec {
  std::vector<std::string> names;  ///< with their dashes, short ones first
  std::string value;               ///< "URL", "json|yaml"; empty: the option takes no value
  std::string help;
  std::string variable;  ///< the environment variable that CLI11 reads for it; may be empty
  bool required = false;
  bool repeats = false;

  friend bool operator==(const OptionSpec&, const OptionSpec&) = default;
};

struct ArgumentSpec {
  std::string value;
  std::string help;
  bool required = false;
  bool repeats = false;
};

struct CommandSpec {
  std::string path;  ///< "override set"; empty: `starling` itself
  std::string name;  ///< last word of `path`
  std::string help;
  std::string footer;
  std::vector<OptionSpec> options;
  std::vector<ArgumentSpec> arguments;
  std::vector<CommandSpec> commands;
};

/// Reads the tree from `app`, without hidden commands and options.
CommandSpec command_tree(const CLI::App& app);

/// `tree` and everything below it, parents first.
std::vector<const CommandSpec*> all_commands(const CommandSpec& tree);

/// The choices of a value such as "json|yaml"; empty if `value` is not a list of choices.
std::vector<std::string> choices_of(std::string_view value);
/// True for FILE, DIR and FILE|DIR.
bool is_path(std::string_view value);
/// Value name of the argument of `starling help`; completion offers the commands for it.
inline constexpr std::string_view command_value = "COMMAND";

}  // namespace starling::cli
