/// Completion script for zsh: one function for each command, which calls `_arguments`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "cli/commands/completion.hpp"

namespace starling::cli {
namespace {

/// Escapes `text` for a spec of `_arguments` or `_describe` in single quotes.
std::string zsh_text(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '\'')
      out += "'\\''";
    else if (c == '[' || c == ']' || c == ':' || c == '\\')
      out += fmt::format("\\{}", c);
    else
      out += c;
  }
  return out;
}

std::string function_of(const CommandSpec& command) {
  std::string name = "_starling " + command.path;
  std::replace(name.begin(), name.end(), ' ', '_');
  return command.path.empty() ? "_starling" : name;
}

std::string action_of(std::string_view value) {
  if (is_path(value)) return "_files";
  if (value == command_value) return "_starling_commands";
  const auto words = choices_of(value);
  return words.empty() ? " " : fmt::format("({})", fmt::join(words, " "));
}

std::string spec_of(const OptionSpec& option, const std::string& name) {
  const bool is_long = name.starts_with("--");
  const std::string value =
      option.value.empty() ? "" : fmt::format(":{}:{}", zsh_text(option.value), action_of(option.value));
  const std::string others = option.repeats ? "*" : fmt::format("({})", fmt::join(option.names, " "));
  return fmt::format("'{}{}{}[{}]{}'", others, name,
                     value.empty() ? ""
                     : is_long     ? "="
                                   : "+",
                     zsh_text(option.help), value);
}

std::string describe(const CommandSpec& command, std::string_view function) {
  std::string out = fmt::format("{}() {{\n  local -a commands=(\n", function);
  for (const CommandSpec& sub : command.commands)
    out += fmt::format("    '{}:{}'\n", sub.name, zsh_text(sub.help));
  return out + "  )\n  _describe -t commands 'command' commands\n}\n\n";
}

std::string function_for(const CommandSpec& command) {
  const std::string function = function_of(command);
  std::string out;
  if (!command.commands.empty()) out += describe(command, function + "_commands");
  out += fmt::format(
      "{}() {{\n  local context state state_descr line\n  typeset -A opt_args\n  _arguments -s {}", function,
      command.commands.empty() ? "-S" : "-C");
  for (const OptionSpec& option : command.options)
    for (const std::string& name : option.names) out += fmt::format(" \\\n    {}", spec_of(option, name));
  for (std::size_t i = 0; i < command.arguments.size(); ++i) {
    const ArgumentSpec& argument = command.arguments[i];
    out += fmt::format(" \\\n    '{}:{}:{}'", argument.repeats ? "*" : std::to_string(i + 1),
                       zsh_text(argument.value), action_of(argument.value));
  }
  if (command.commands.empty()) return out + "\n}\n\n";
  out +=
      fmt::format(" \\\n    '1:command:{}_commands' \\\n    '*::argument:->below' && return 0\n", function);
  out += "  [[ $state == below ]] || return 1\n  case $line[1] in\n";
  for (const CommandSpec& sub : command.commands)
    out += fmt::format("    ({}) {} ;;\n", sub.name, function_of(sub));
  return out + "  esac\n}\n\n";
}

}  // namespace

std::string zsh_completion(const CommandSpec& tree) {
  std::string out = "#compdef starling\n# zsh completion for starling; made by `starling completion zsh`\n\n";
  for (const CommandSpec* command : all_commands(tree)) out += function_for(*command);
  // When compinit autoloads the file, it is the body of `_starling` and must run it. When the file is
  // sourced, it only registers the function.
  return out +
         "if [[ $funcstack[1] == _starling ]]; then\n  _starling \"$@\"\nelse\n  compdef _starling "
         "starling\nfi\n";
}

}  // namespace starling::cli
