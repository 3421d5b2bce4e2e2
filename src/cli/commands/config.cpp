#include "cli/commands/config.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/shown_text.hpp"
#include "cli/client/asking.hpp"
#include "cli/offline/config_diff.hpp"
#include "cli/offline/loaded_config.hpp"
#include "cli/terminal/output.hpp"
#include "config/config_source.hpp"
#include "config/settings.hpp"
#include "io/loop.hpp"
#include "rules/guessed_networks.hpp"
#include "rules/hidden_limits.hpp"

namespace starling::cli {
namespace {

constexpr std::array<std::string_view, 2> validate_formats{"text", "json"};
constexpr int exit_counts_lost = 3;

struct Validate {
  std::vector<std::string> paths;
  bool json = false;
  bool strict = false;
};

struct DiffFlags {
  std::string old_path;
  std::string new_path;
  bool json = false;
};

struct Verdict {
  std::string path;
  bool has_rules = false;
  std::size_t rules_count = 0;
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
  std::vector<std::string> notes;
};

/// Such a limit is usually meant exactly, as for logins, and parallel requests at several nodes exceed it
/// most.
bool is_small(const Limit& limit) {
  return limit.requests > 0 && limit.requests <= 20 && limit.window_s >= 60 && limit.delay_ms == 0;
}

/// One line for all rules, because a file may have thousands. Empty if no rule needs it.
std::string small_limit_note(const RuleSet& rules) {
  const Rule* first = nullptr;
  std::size_t count = 0;
  for (const Rule& rule : rules.rules) {
    // The files of envoyproxy/ratelimit cannot say `admission`.
    if (rule.claims_hits() || rule.unit != LimitUnit::requests || rule.expected_cost > 0 ||
        !rule.counted_path.empty() || std::ranges::none_of(rule.limits, is_small))
      continue;
    // No claim makes these exact.
    if (!rule.count_open ||
        std::ranges::any_of(rule.limits, [](const Limit& limit) { return limit.delay_ms > 0; }))
      continue;
    if (count++ == 0) first = &rule;
  }
  if (first == nullptr) return {};
  return fmt::format(
      "{}: note: rule {} {} a small limit. Requests that reach several nodes at once can exceed it. To keep "
      "it, use `admission: confirmed`, the default",
      first->from, in_quotes(first->name), count == 1 ? "has" : fmt::format("and {} more have", count - 1));
}

/// One line for all rules, as above. Empty if no rule needs it.
std::string hidden_limit_note(const RuleSet& rules) {
  const std::vector<HiddenLimit> hidden = find_hidden_limits(rules);
  if (hidden.empty()) return {};
  const auto& [rule, amount, wider, wider_amount] = hidden.front();
  return fmt::format(
      "{}: note: rule {} can never allow its {} requests, because rule {} in {} also applies, and allows "
      "only {}. To give some callers more, add them to the `overrides` of that rule{}",
      rule->from, in_quotes(rule->name), amount, in_quotes(wider->name), wider->from, wider_amount,
      hidden.size() == 1 ? "" : fmt::format(". This also affects {} more rule(s)", hidden.size() - 1));
}

/// For the first rule that needs it, as above.
std::string guessed_network_note(const RuleSet& rules) {
  for (const Rule& rule : rules.rules)
    if (const std::string advice = guessed_network_advice(rule); !advice.empty())
      return fmt::format("{}: note: rule {} {}", rule.from, in_quotes(rule.name), advice);
  return {};
}

/// Checks `path` as a node does that starts with it.
Verdict judge(const std::string& path) {
  Verdict verdict{.path = path == "-" ? "standard input" : path};
  const auto config = read_config(path);
  if (!config) {
    verdict.errors = config.error().lines;
    return verdict;
  }
  verdict.has_rules = config->has_rules;
  verdict.rules_count = config->rules.rules.size();
  verdict.errors = setting_faults(config->settings);
  for (const ConfigError& warning : config->warnings)
    verdict.warnings.push_back(warning.to_string("warning: "));
  for (const std::string& note : {small_limit_note(config->rules), hidden_limit_note(config->rules),
                                  guessed_network_note(config->rules)})
    if (!note.empty() && verdict.errors.empty()) verdict.notes.push_back(note);
  return verdict;
}

Json to_json(const Verdict& verdict) {
  return {{"path", verdict.path},     {"ok", verdict.errors.empty()}, {"rules", verdict.rules_count},
          {"errors", verdict.errors}, {"warnings", verdict.warnings}, {"notes", verdict.notes}};
}

void tell(const Verdict& verdict) {
  for (const std::string& line : verdict.errors) fmt::print(stderr, "{}\n", line);
  for (const std::string& line : verdict.warnings) fmt::print(stderr, "{}\n", line);
  for (const std::string& line : verdict.notes) fmt::print(stderr, "{}\n", line);
  if (!verdict.errors.empty()) return;
  fmt::print("{}: ok, {} rule{}{}\n", verdict.path, verdict.rules_count, verdict.rules_count == 1 ? "" : "s",
             verdict.has_rules ? "" : ", the built-in one, because there is no `rules` key");
}

int run(const Validate& validate) {
  int code = 0;
  Json all = Json::array();
  for (const std::string& path : validate.paths) {
    Verdict verdict = judge(path);
    if (validate.strict && verdict.errors.empty() && !verdict.warnings.empty())
      verdict.errors.push_back(
          fmt::format("{}: --strict: expected no warnings, found {}", verdict.path, verdict.warnings.size()));
    if (!verdict.errors.empty()) code = 1;
    if (validate.json)
      all.push_back(to_json(verdict));
    else
      tell(verdict);
  }
  if (validate.json) fmt::print("{}\n", all.dump(2, ' ', false, Json::error_handler_t::replace));
  return code;
}

int run(const DiffFlags& flags) {
  const auto before = load_config(flags.old_path);
  const auto after = load_config(flags.new_path);
  if (!before || !after) return exit_failed;
  const Json document = diff_document({.before = *before, .after = *after}, Loop::wall());
  return show({.format = flags.json ? Format::json : Format::table}, document, render_diff,
              member_of(document, "lost_counts").empty() ? 0 : exit_counts_lost);
}

void add_text_or_json(CLI::App& command, bool& json) {
  command
      .add_option_function<std::string>(
          "-o,--output", [&json](const std::string& format) { json = format == "json"; },
          "Output format [default: text]")
      ->type_name("text|json")
      ->check(expecting_one_of(validate_formats));
}

void add_diff(CLI::App& config, int& exit_code) {
  CLI::App* diff =
      config.add_subcommand("diff", "Show what an edit of the rules changes; exit 3 if counts are lost");
  const auto flags = std::make_shared<DiffFlags>();  // the callback outlives this function
  diff->add_option("old", flags->old_path, "The rules in force; - is standard input")
      ->type_name("FILE|DIR")
      ->required();
  diff->add_option("new", flags->new_path, "The edited rules; - is standard input")
      ->type_name("FILE|DIR")
      ->required();
  add_text_or_json(*diff, flags->json);
  diff->footer("Exit codes: 0 no counts are lost, 1 errors in a file, 2 wrong usage, 3 counts are lost.");
  diff->callback([flags, &exit_code] {
    if (flags->old_path == "-" && flags->new_path == "-")
      throw CLI::ValidationError("new", "expected a file or directory, found - a second time");
    exit_code = run(*flags);
  });
}

}  // namespace

CLI::App* add_config(CLI::App& app, int& exit_code) {
  CLI::App* config =
      app.add_subcommand("config", "Check, compare and convert configuration files; needs no node");
  config->require_subcommand(1);
  CLI::App* validate =
      config->add_subcommand("validate", "Check files or directories of rules and settings for errors");
  const auto options = std::make_shared<Validate>();  // the callback outlives this function
  validate
      ->add_option("paths", options->paths,
                   "File or directory, as for `starling node --config`; - is standard input")
      ->type_name("FILE|DIR")
      ->required();
  validate->add_flag("--strict", options->strict, "Fail on warnings too; notes never fail");
  add_text_or_json(*validate, options->json);
  validate->footer(
      "Each path is checked on its own, as a node does that starts with it. Errors, warnings and notes go "
      "to\n"
      "stderr, one per line, with their place in the file.\n"
      "Exit codes: 0 no errors, 1 errors (with --strict also warnings), 2 wrong usage.");
  validate->callback([options, &exit_code] { exit_code = run(*options); });
  add_diff(*config, exit_code);
  return config;
}

}  // namespace starling::cli
