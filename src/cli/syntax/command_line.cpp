#include "cli/syntax/command_line.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <starling/version.hpp>

#include "base/nearest_word.hpp"
#include "base/shown_text.hpp"
#include "cli/client/asking.hpp"
#include "cli/syntax/command_tree.hpp"

namespace starling::cli {
namespace {

struct Group {
  std::string_view name;
  std::vector<std::string_view> commands;
};

/// Commands by group, in the order of --help.
const std::vector<Group>& groups() {
  static const std::vector<Group> all{
      {"Run a node", {"node"}},
      {"Inspect a node",
       {"peers", "status", "nodes", "doctor", "top", "suggest", "usage", "counters", "rules"}},
      {"Test a request or a gateway", {"check", "verify"}},
      {"Change all nodes at runtime", {"override", "learning", "enforce", "ignore", "block", "ban"}},
      {"Without a node", {"config", "keygen", "fingerprint", "simulate", "completion", "version", "help"}},
  };
  return all;
}

void arrange(CLI::App& app) {
  app.require_subcommand(1);
  app.set_version_flag("--version", fmt::format("starling {}", version), "Show the version");
  app.add_subcommand("help", "Show the help of a command")
      ->add_option("command", "Name of the command, such as override set")
      ->type_name(std::string(command_value))
      ->expected(0, 3);
  for (const Group& group : groups())
    for (const std::string_view name : group.commands)
      app.get_subcommand(std::string(name))->group(std::string(group.name));
  app.footer(
      "Examples:\n"
      "  starling node --bind 127.0.0.1       run one node; --neighborhood-host adds peers\n"
      "  sudo starling status                 state of a node, and what to do next\n"
      "  starling doctor                      check DNS, ports, keys, clocks, rules and the gateway\n"
      "  starling check principal=alice       is this request allowed? Counts one hit\n"
      "  starling top --watch                 callers nearest to their limits, until Ctrl-C\n\n"
      "In an emergency (more in /usr/share/starling/docs/incidents.md):\n"
      "  starling learning on --expires 30m   stop all denials\n"
      "  starling block add KEY=VALUE         deny one caller or network\n\n"
      "More help: `starling help COMMAND`, and the manual pages starling(1), starling-node(1), "
      "starling-rules(5).\n"
      "The manual: /usr/share/starling/docs/README.md. Without the .deb: below /usr/local, or in a clone.\n"
      "The environment variable STARLING_SERVER sets the node to ask, like --server.\n"
      "Exit codes: 0 done, 1 failed, 2 wrong usage, 3 denied, not ready or something to do.");
}

std::vector<std::string> names_below(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CommandSpec& command : command_tree(app).commands) names.push_back(command.name);
  return names;
}

/// The subcommand `name`, which may be hidden, or null.
CLI::App* find_below(CLI::App& app, const std::string& name) {
  const auto subs = app.get_subcommands([&](CLI::App* sub) { return sub->get_name() == name; });
  return subs.empty() ? nullptr : subs.front();
}

/// The deepest command that was being parsed.
const CLI::App& command_of(const CLI::App& app) {
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return *at;
}

std::string help_of(const CLI::App& command) {
  std::string path = command.get_name();
  for (const CLI::App* up = command.get_parent(); up != nullptr; up = up->get_parent())
    path.insert(0, up->get_name() + " ");
  return path + " --help";
}

std::string did_you_mean(std::string_view word, const std::vector<std::string>& known) {
  const std::string meant = nearest(word, known);
  return meant.empty() ? "" : fmt::format("; did you mean {}?", meant);
}

/// Checks the command names before the first flag; CLI11 would only report that a subcommand is missing.
/// Returns the error, or an empty string.
std::string wrong_command(CLI::App& app, const std::vector<std::string>& words) {
  CLI::App* at = &app;
  for (std::size_t i = 0;; ++i) {
    const std::vector<std::string> commands = names_below(*at);
    const std::string word = i < words.size() ? words[i] : "";
    if (commands.empty() || word.starts_with('-') || (word.empty() && at == &app)) return {};
    CLI::App* next = find_below(*at, word);
    if (next == nullptr) {
      const std::string meant = did_you_mean(word, commands);
      if (at == &app && !meant.empty()) return fmt::format("unknown command {}{}", in_quotes(word), meant);
      return at == &app
                 ? fmt::format("unknown command {}; expected one of: {}", in_quotes(word),
                               fmt::join(commands, ", "))
                 : fmt::format("{}: expected one of: {}; found {}{}", at->get_name(),
                               fmt::join(commands, ", "), word.empty() ? "nothing" : in_quotes(word), meant);
    }
    at = next;
  }
}

/// Options belong to commands. But people write `starling --server X peers`, as with kubectl, and make an
/// alias of its beginning.
void move_options_behind_command(CLI::App& app, std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 9> with_value{
      "--ca-file", "--server-name", "--cert-file", "--cert-key-file", "--server", "--token-file",
      "-o",        "--output",      "--color"};
  auto command = words.begin();
  while (command != words.end()) {
    const std::size_t equals = command->find('=');
    const bool has_value =
        std::find(with_value.begin(), with_value.end(), command->substr(0, equals)) != with_value.end();
    if (!has_value && *command != "--no-color") break;
    ++command;
    if (has_value && equals == std::string::npos && command != words.end()) ++command;
  }
  auto rest = command;
  for (CLI::App* at = &app;
       at != nullptr && rest != words.end() && !rest->starts_with('-') && !names_below(*at).empty(); ++rest)
    at = find_below(*at, *rest);
  std::rotate(words.begin(), command, rest);
}

/// A suggestion for the first unknown option that resembles a known one. Empty: none does.
std::string meant_option(const CLI::App& app) {
  const CommandSpec command = command_tree(command_of(app));
  std::vector<std::string> known;
  for (const OptionSpec& option : command.options)
    for (const std::string& name : option.names)
      if (name.starts_with("--")) known.push_back(name);
  for (const std::string& word : command_of(app).remaining(true)) {
    if (!word.starts_with("--")) continue;
    std::string meant = did_you_mean(word.substr(0, word.find('=')), known);
    if (!meant.empty()) return meant;
  }
  return {};
}

}  // namespace

std::optional<int> parse_command_line(CLI::App& app, std::vector<std::string> words) {
  arrange(app);
  if (words.empty()) {
    fmt::print("{}", app.help());
    return exit_usage;
  }
  move_options_behind_command(app, words);
  // `starling help --help` shows the help of `help` itself.
  const bool about_help = words.size() == 2 && words.back().starts_with('-');
  if (!words.empty() && words.front() == "help" && !about_help) {
    words.erase(words.begin());
    if (words.empty() || !words.back().starts_with('-')) words.emplace_back("--help");
  }
  if (const std::string wrong = wrong_command(app, words); !wrong.empty()) {
    fmt::print(stderr, "starling: {}\n", wrong);
    return exit_usage;
  }
  try {
    std::reverse(words.begin(), words.end());  // CLI11 expects the last word first
    app.parse(std::move(words));
  } catch (const CLI::Success& asked_for_help) {
    return app.exit(asked_for_help);
  } catch (const CLI::ExtrasError& wrong) {
    fmt::print(stderr, "starling: {}{}; see `{}`\n", printable(wrong.what()), meant_option(app),
               help_of(command_of(app)));
    return exit_usage;
  } catch (const CLI::ParseError& wrong) {
    fmt::print(stderr, "starling: {}; see `{}`\n", printable(wrong.what()), help_of(command_of(app)));
    return exit_usage;
  }
  return std::nullopt;
}

}  // namespace starling::cli
