#include "import/envoy_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <string_view>

#include "base/shown_text.hpp"

namespace starling {
namespace {

/// Nothing if the text is no configuration, or has a mistake.
std::set<std::string> domains_in(const ImportText& text) {
  const auto imported = import_rules(ImportFrom::envoy, std::span(&text, 1), ImportFor::node);
  if (!imported) return {};
  std::set<std::string> domains(imported->rules.empty_domains.begin(), imported->rules.empty_domains.end());
  domains.insert(imported->rules.domain);
  for (const Rule& rule : imported->rules.rules)
    if (!rule.domain.empty()) domains.insert(rule.domain);
  return domains;
}

bool is_note_or_backup(std::string_view file) {
  constexpr std::array<std::string_view, 10> endings{".md",  ".txt",  "~",    "#",    ".bak",
                                                     ".old", ".orig", ".tmp", ".swp", ".disabled"};
  return std::ranges::any_of(endings, [&](std::string_view ending) { return file.ends_with(ending); });
}

/// A mistake in such a file is an error, or its limits would go in silence.
bool is_meant_as_configuration(const ImportText& text) {
  const auto has = [&](std::string_view part) { return text.text.contains(part); };
  return !is_note_or_backup(text.file) && (has("domain:") || has("\"domain\"") || has("descriptors:")) &&
         !has(std::string_view("\0", 1));
}

/// Not `.gitkeep`.
bool looks_emptied(const ImportText& text) {
  return text.text.empty() && text.file[text.file.rfind('/') + 1] != '.';
}

bool can_be_merged(const ImportText& text, std::span<const ImportText* const> others) {
  std::vector<ImportText> all{text};
  for (const ImportText* other : others) all.push_back(*other);
  return import_rules(ImportFrom::envoy, all, ImportFor::node).has_value();
}

/// Why a file is not read beside `others`, which have its domain; empty if it is.
std::string conflict(const ImportText& text, std::string_view domain,
                     std::span<const ImportText* const> others, bool merges_domains) {
  // Only with the first one, or the time would grow with the square of the files. Backups are few.
  const bool is_backup = is_note_or_backup(text.file);
  const bool fits = can_be_merged(text, is_backup ? others : others.first(1));
  if (fits && merges_domains) return {};
  return fmt::format("{} has the domain {}{}; remove one of the two{}", others.front()->file,
                     in_quotes(domain), fits ? "" : " and an entry of this file",
                     fits ? ", or set MERGE_DOMAIN_CONFIG=true" : "");
}

}  // namespace

EnvoyFileChoice::Rank EnvoyFileChoice::rank_of(const std::string& file) const {
  if (is_plain_(file)) return Rank::kept;
  if (is_note_or_backup(file)) return Rank::backup;
  return in_force_.contains(file) ? Rank::kept : Rank::other;
}

std::vector<SkippedFile> EnvoyFileChoice::choose(std::vector<ImportText>& texts) const {
  std::vector<SkippedFile> skipped;
  if (std::ranges::all_of(texts, is_plain_, &ImportText::file)) return skipped;
  // A stored directory with plain files must load, whatever lies beside them.
  const bool has_plain = std::ranges::any_of(texts, is_plain_, &ImportText::file);
  // `texts` keeps its order, which decides the names of rules. So those are the same on a node that starts
  // now.
  std::multimap<Rank, const ImportText*> ranked;
  for (const ImportText& text : texts) ranked.emplace(rank_of(text.file), &text);
  std::map<std::string, std::vector<const ImportText*>> files_of_domains;
  for (const auto& [rank, text] : ranked) {
    const std::set<std::string> domains = domains_in(*text);
    const auto repeated = std::ranges::find_if(
        domains, [&](const std::string& each) { return files_of_domains.contains(each); });
    const bool is_yaml = text->file.ends_with(".yaml") || text->file.ends_with(".yml");
    const bool may_skip = rank != Rank::kept && (has_plain || !is_yaml);
    std::string why;
    if (may_skip && domains.empty() && !is_meant_as_configuration(*text))
      why = "it is no configuration with a `domain`";
    else if (may_skip && repeated != domains.end())
      why = conflict(*text, *repeated, files_of_domains.at(*repeated), merges_domains_);
    if (why.empty())
      for (const std::string& domain : domains) files_of_domains[domain].push_back(text);
    else
      skipped.push_back({.file = text->file,
                         .why = "not read, because " + why,
                         .has_limits = rank != Rank::backup && (!domains.empty() || looks_emptied(*text))});
  }
  std::erase_if(texts, [&](const ImportText& text) {
    return std::ranges::find(skipped, text.file, &SkippedFile::file) != skipped.end();
  });
  return skipped;
}

void EnvoyFileChoice::on_accepted(const std::vector<ImportText>& texts) {
  in_force_.clear();
  for (const ImportText& text : texts) in_force_.insert(text.file);
}

}  // namespace starling
