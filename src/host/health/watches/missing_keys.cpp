#include "health/watches/missing_keys.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash_tables.hpp"
#include "base/shown_text.hpp"
#include "rules/matching.hpp"

namespace starling {
namespace {

/// The keys of `match` and `by`, without duplicates.
std::vector<std::string_view> keys_of(const Rule& rule) {
  std::vector<std::string_view> keys;
  for (const Matcher& matcher : rule.match) keys.push_back(matcher.key);
  if (!rule.by) return keys;
  for (const std::string& key : *rule.by)
    if (std::find(keys.begin(), keys.end(), key) == keys.end()) keys.push_back(key);
  return keys;
}

}  // namespace

void MissingKeys::on_rules(const RuleSet& rules, const AttributeMap& attributes) {
  keys_.clear();
  requests_ = 0;
  if (attributes.empty()) return;  // the gateway sends all keys itself
  absl::flat_hash_set<std::string_view> told(brought_.begin(), brought_.end());
  for (const Attribute& attribute : attributes.attributes()) told.insert(attribute.key);
  for (const Rule& rule : rules.rules) {
    if (!rule.domain.empty() && rule.domain != rules.domain) continue;
    for (const std::string_view key : keys_of(rule)) {
      if (told.contains(key)) continue;
      const auto known =
          std::find_if(keys_.begin(), keys_.end(), [&](const Key& each) { return each.key == key; });
      if (known != keys_.end())
        ++known->rules_count;
      else if (keys_.size() < keys_max)
        keys_.push_back({.key = std::string(key), .rule = rule.name});
    }
  }
}

void MissingKeys::look(const Request& request) {
  ++requests_;
  std::erase_if(keys_, [&](const Key& each) {
    const bool is_here =
        std::any_of(request.descriptors.begin(), request.descriptors.end(),
                    [&](const Descriptor& descriptor) { return find_entry(descriptor, each.key); });
    if (is_here && brought_.size() < brought_max) brought_.push_back(each.key);
    return is_here;
  });
}

std::string text_of(const std::vector<MissingKeys::Key>& keys) {
  std::string text;
  for (const MissingKeys::Key& each : keys)
    text += fmt::format("{}{} (rule {}{})", text.empty() ? "" : ", ", shown(each.key), shown(each.rule),
                        each.rules_count > 1 ? fmt::format(" and {} more", each.rules_count - 1) : "");
  return text;
}

}  // namespace starling
