#include "import/envoy_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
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
  const auto has = [&](std::string_view part) { return text.text.find(part) != std::string::npos; };
  return !is_note_or_backup(text.file) && (has("domain:") || has("\"domain\"") || has("descriptors:")) &&
         !has(std::string_view("\0", 1));
}

}  // namespace

std::vector<SkippedFile> choose_envoy_files(std::vector<ImportText>& texts,
                                            const std::function<bool(const std::string&)>& is_plain,
                                            bool merges_domains) {
  std::vector<SkippedFile> skipped;
  if (std::ranges::all_of(texts, is_plain, &ImportText::file)) return skipped;
  // 0.2.0 reads only plain files, so beside those the others must not stop a node.
  const bool has_plain = std::ranges::any_of(texts, is_plain, &ImportText::file);
  std::stable_partition(texts.begin(), texts.end(), [&](const ImportText& text) {
    return is_plain(text.file) || !is_note_or_backup(text.file);
  });
  std::map<std::string, std::string> files_of_domains;
  std::erase_if(texts, [&](const ImportText& text) {
    const std::set<std::string> domains = domains_in(text);
    const auto repeated = std::ranges::find_if(
        domains, [&](const std::string& each) { return files_of_domains.contains(each); });
    const bool is_read_anyway = !has_plain && (text.file.ends_with(".yaml") || text.file.ends_with(".yml"));
    std::string why;
    if (domains.empty() && !is_meant_as_configuration(text))
      why = "it is no configuration with a `domain`";
    else if (repeated != domains.end() && (!merges_domains || is_note_or_backup(text.file)))
      why = fmt::format("{} has the domain {}{}", files_of_domains.at(*repeated), in_quotes(*repeated),
                        merges_domains ? "" : "; remove one, or set MERGE_DOMAIN_CONFIG=true");
    if (why.empty() || is_plain(text.file) || is_read_anyway) {
      for (const std::string& domain : domains) files_of_domains.try_emplace(domain, text.file);
      return false;
    }
    skipped.push_back({.file = text.file, .why = "not read, because " + why});
    return true;
  });
  return skipped;
}

}  // namespace starling
