#include "import/import.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/shown_text.hpp"
#include "import/envoy.hpp"
#include "import/foreign_value.hpp"
#include "import/kong.hpp"
#include "import/native_text.hpp"
#include "import/spinnaker.hpp"
#include "rules_file/replacement_check.hpp"
#include "yaml/line_hints.hpp"
#include "yaml/manifests.hpp"
#include "yaml/odd_text.hpp"

namespace starling {
namespace {

constexpr YamlBounds bounds{.bytes_max = import_bytes_max, .values_max = 16'000'000};

/// Reads all texts into `tree`, and returns their documents.
std::vector<YamlDocument> read_texts(std::span<const ImportText> texts, YamlTree& tree,
                                     ImportReport& report) {
  std::vector<YamlDocument> documents;
  for (std::size_t i = 0; i < texts.size(); ++i) {
    const Place file{.file = static_cast<std::uint16_t>(i)};
    const std::string_view text = texts[i].text;
    const auto read = tree.read(text, bounds, {.before = file});
    auto unwrapped = read ? unwrap_manifests(tree, *read, text, bounds) : std::unexpected(read.error());
    if (!unwrapped) {
      report.error(unwrapped.error().place, unwrapped.error().message);
      continue;
    }
    if (read->empty()) report.error(file, "expected a configuration in YAML, found nothing");
    for (const YamlError& skipped : unwrapped->skipped) report.remark(skipped.place, skipped.message);
    documents.insert(documents.end(), unwrapped->documents.begin(), unwrapped->documents.end());
  }
  for (const YamlError& fault : tree.faults()) report.error(fault.place, fault.message);
  return documents;
}

std::optional<Imported> read(ImportFrom from, ImportFor use, std::span<const YamlDocument> documents,
                             YamlTree& tree, ImportReport& report) {
  switch (from) {
    case ImportFrom::spinnaker:
      return import_spinnaker(documents, tree, report);
    case ImportFrom::kong:
      return import_kong(documents, report);
    case ImportFrom::envoy:
      break;
  }
  return import_envoy(documents, use, report);
}

/// Checks how many rules, keys, limits and so on there are, with the bounds of the rules file. No single line
/// causes such an error, so it has no place.
void check_bounds(const RuleSet& set, ImportReport& report) {
  const auto check = [&](std::string_view of, std::string_view what, std::size_t found, std::size_t max) {
    if (found > max)
      report.error(Place{}, fmt::format("{}: expected at most {} {}, found {}", of, max, what, found));
  };
  check("the file", "rules", set.rules.size(), rules_max);
  for (const Rule& rule : set.rules) {
    const std::string of = fmt::format("the rule {}", in_quotes(rule.name));
    check(of, "keys in `match`", rule.match.size(), match_keys_max);
    check(of, "limits", rule.limits.size(), limits_per_rule_max);
    check(of, "overrides", rule.overrides.size(), overrides_per_rule_max);
    check(of, "callers in `enforcing`", rule.enforcing.size(), callers_per_list_max);
    check(of, "callers in `ignoring`", rule.ignoring.size(), callers_per_list_max);
  }
}

/// Where a text stands first in the files.
Place place_of(std::string_view text, std::span<const ImportText> texts) {
  for (std::size_t i = 0; i < texts.size(); ++i) {
    const std::string_view all = texts[i].text;
    const std::size_t at = all.find(text);
    if (at == std::string_view::npos) continue;
    const std::string_view before = all.substr(0, at);
    const std::size_t line_begin = before.rfind('\n') + 1;  // 0 in the first line
    return {.line = static_cast<int>(std::count(before.begin(), before.end(), '\n')) + 1,
            .column = static_cast<int>(at - line_begin) + 1,
            .file = static_cast<std::uint16_t>(i)};
  }
  return {};
}

/// Checks the length of texts, with the bounds of the rules file, and their characters.
void check_texts(const RuleSet& set, std::span<const ImportText> texts, ImportReport& report) {
  int searches_left = 100;  // each reads the files once more
  for (const Rule& rule : set.rules) {
    const auto check = [&](std::string_view what, std::string_view text, std::size_t bytes_max) {
      if (const std::string advice = advice_on(text); !advice.empty())
        report.remark(searches_left-- > 0 ? place_of(text, texts) : Place{},
                      fmt::format("the rule {}: {}: {}", in_quotes(rule.name), what, advice));
      if (text.size() > bytes_max)
        report.error(Place{},
                     fmt::format("the rule {}: expected {} of at most {} bytes, found one of {} "
                                 "bytes, {}; shorten it or leave it out",
                                 in_quotes(rule.name), what, bytes_max, text.size(), in_quotes(text)));
    };
    const auto check_values = [&](const std::vector<Matcher>& match) {
      for (const Matcher& matcher : match) {
        check("a key", matcher.key, foreign_name_bytes_max);
        check("a value to match", matcher.to_string(), foreign_value_bytes_max);
      }
    };
    check_values(rule.match);
    for (const Override& exception : rule.overrides) check_values(exception.match);
    for (const auto* callers : {&rule.enforcing, &rule.ignoring})
      for (const Caller& caller : *callers) {
        check("a caller", caller.principal, foreign_name_bytes_max);
        check_values(caller.match);
      }
  }
}

/// The lines of all texts, for messages.
class Lines {
 public:
  explicit Lines(std::span<const ImportText> texts) : texts_(texts), lines_(texts.size()) {}

  std::string hint(const ImportError& error) { return of(error.place).hint(error); }
  /// The parser counts columns in bytes.
  void count_characters(Place& place) { place.column = of(place).column(place); }

 private:
  const YamlLines& of(const Place& place) {
    std::optional<YamlLines>& lines = lines_[place.file];
    if (!lines) lines.emplace(texts_[place.file].text);
    return *lines;
  }

  std::span<const ImportText> texts_;
  std::vector<std::optional<YamlLines>> lines_;
};

/// Removes one `replaces` from each circle of rules that replace each other: none of them would ever apply,
/// so the rules file refuses such circles.
void open_circles(RuleSet& set, ImportReport& report) {
  std::vector<const Rule*> rules;
  for (const Rule& rule : set.rules) rules.push_back(&rule);
  std::map<std::string_view, std::set<std::string>> closing;
  for (const ReplacementCircle& circle : replacement_circles(rules)) {
    const std::string& replaced = circle.rule->replaces[circle.replaces_index];
    closing[circle.rule->name].insert(replaced);
    report.not_carried(Place{}, fmt::format("the rule {} no longer replaces {}: they replace each other, "
                                            "directly or through other rules, so neither would apply",
                                            in_quotes(circle.rule->name), in_quotes(replaced)));
  }
  for (Rule& rule : set.rules)
    if (const auto drop = closing.find(rule.name); drop != closing.end())
      std::erase_if(rule.replaces,
                    [&](const std::string& replaced) { return drop->second.contains(replaced); });
}

}  // namespace

std::expected<Imported, std::vector<ImportError>> import_rules(ImportFrom from,
                                                               std::span<const ImportText> texts,
                                                               ImportFor use) {
  ImportReport report;
  YamlTree tree;
  const std::vector<YamlDocument> documents = read_texts(texts, tree, report);
  std::optional<Imported> imported;
  if (!report.has_errors()) imported = read(from, use, documents, tree, report);
  if (imported) check_bounds(imported->rules, report);
  if (imported && use == ImportFor::file) check_texts(imported->rules, texts, report);
  if (imported && !report.has_errors()) open_circles(imported->rules, report);
  // A node with such a file would let every request pass.
  const bool lost_all =
      imported && !report.has_errors() && imported->rules.rules.empty() && report.has_losses();
  if (lost_all)
    report.error(Place{}, "expected limits that rules can express, found none; see the other messages");
  Lines lines(texts);
  if (report.has_errors() || !imported) {
    std::vector<ImportError> errors;
    if (lost_all)
      for (const ImportNote& note : report.take_notes())
        errors.push_back({note.place, fmt::format("{}: {}", name(note.kind), note.message)});
    for (ImportError& error : report.take_errors()) {
      error.message += lines.hint(error);
      errors.push_back(std::move(error));
    }
    for (ImportError& error : errors) lines.count_characters(error.place);
    return std::unexpected(std::move(errors));
  }
  imported->notes = report.take_notes();
  for (ImportNote& note : imported->notes) lines.count_characters(note.place);
  if (texts.size() > 1)
    for (const ImportText& text : texts) imported->files.push_back(text.file);
  return std::move(*imported);
}

std::expected<Imported, std::vector<ImportError>> import_rules(ImportFrom from, std::string_view text) {
  const ImportText one{.file = "", .text = std::string(text)};
  return import_rules(from, std::span(&one, 1));
}

std::string told(std::string_view file, Place place, std::string_view message) {
  if (place.line <= 0) return fmt::format("{}: {}", file, message);
  return fmt::format("{}:{}:{}: {}", file, place.line, place.column, message);
}

std::string native_file(const Imported& imported, ImportFrom from, std::string_view source) {
  std::vector<std::string> comments{fmt::format("Made by `starling config import --from {}` from {}.",
                                                import_from_names[static_cast<std::size_t>(from)],
                                                shown(source))};
  comments.insert(comments.end(), imported.explanation.begin(), imported.explanation.end());
  if (!imported.notes.empty()) comments.emplace_back();
  for (const ImportNote& note : imported.notes) {
    const std::string_view file = imported.files.empty() ? source : imported.files[note.place.file];
    comments.push_back(told(shown(file), note.place, fmt::format("{}: {}", name(note.kind), note.message)));
  }
  return write_rules(imported.rules, comments);
}

}  // namespace starling
