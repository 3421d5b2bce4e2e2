#include "rules/matching.hpp"

#include <algorithm>

namespace starling {
namespace {

/// False if the rule is `exact` and the descriptor has further entries. It is enough to compare the sizes:
/// the keys of a match are unique, so if all are present and the sizes are equal, no entry is left over.
bool has_no_more_keys(const Rule& rule, const Descriptor& descriptor) {
  return !rule.exact || descriptor.entries.size() == rule.match.size();
}

}  // namespace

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

}  // namespace starling
