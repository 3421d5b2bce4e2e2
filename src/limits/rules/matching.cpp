#include "rules/matching.hpp"

#include <algorithm>

namespace starling {

bool has_no_more_keys(const Rule& rule, const Descriptor& descriptor) {
  if (!rule.exact || descriptor.entries.size() == rule.match.size()) return true;
  const auto counts = [&](const Entry& entry) {
    return !entry.is_optional || std::ranges::count(rule.match, entry.key, &Matcher::key) > 0;
  };
  return std::ranges::count_if(descriptor.entries, counts) == std::ssize(rule.match);
}

bool fits(std::span<const Matcher> match, const Descriptor& descriptor) {
  return std::all_of(match.begin(), match.end(), [&](const Matcher& matcher) {
    const Entry* entry = find_entry(descriptor, matcher.key);
    if (entry == nullptr) return false;
    if (matcher.names_fingerprint()) return Fingerprint::parse(matcher.text) == Fingerprint::of_value(*entry);
    return matcher.matches(entry->value);
  });
}

bool fits(const Rule& rule, const Descriptor& descriptor) {
  return has_no_more_keys(rule, descriptor) && fits(std::span<const Matcher>(rule.match), descriptor);
}

bool fits(const Rule& rule, const Descriptor& descriptor, std::vector<std::string_view>& principal) {
  if (!has_no_more_keys(rule, descriptor)) return false;
  principal.clear();
  for (const Matcher& matcher : rule.match) {
    const Entry* entry = find_entry(descriptor, matcher.key);
    if (entry == nullptr || !matcher.matches(entry->value)) return false;
    if (!rule.by && matcher.distinguishes()) principal.push_back(counted_value(entry));
  }
  if (rule.by)
    for (const std::string& key : *rule.by) principal.push_back(counted_value(find_entry(descriptor, key)));
  return true;
}

const Rule* find_rule(const RuleSet& set, std::string_view name) {
  const auto rule = std::ranges::find(set.rules, name, &Rule::name);
  return rule == set.rules.end() ? nullptr : &*rule;
}

void add_fixed_keys(const Rule& rule, std::vector<Entry>& entries) {
  for (const Matcher& matcher : rule.match) {
    bool is_of_caller = false;
    for_each_caller_key(rule,
                        [&](std::string_view key) { is_of_caller = is_of_caller || key == matcher.key; });
    if (!is_of_caller && find_entry({entries}, matcher.key) == nullptr)
      entries.push_back({.key = matcher.key, .value = matcher.alternatives().front().text});
  }
}

}  // namespace starling
