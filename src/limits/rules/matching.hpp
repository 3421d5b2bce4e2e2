/// Checks whether a descriptor fits a rule, an override or a list entry.
///
/// A match lists keys and the values that they must have. Other entries of the descriptor are ignored, unless
/// a rule is `exact`. If a key occurs twice in a descriptor, only its first entry counts.
#pragma once

#include <starling/request.hpp>

#include <span>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

/// The first entry with this key, or null.
inline const Entry* find_entry(const Descriptor& descriptor, std::string_view key) {
  for (const Entry& entry : descriptor.entries)
    if (entry.key == key) return &entry;
  return nullptr;
}

/// Calls `visit` with each key by which the rule distinguishes callers, in order.
template <class Visit>
void for_each_caller_key(const Rule& rule, const Visit& visit) {
  if (rule.by) {
    for (const std::string& key : *rule.by) visit(std::string_view(key));
    return;
  }
  for (const Matcher& matcher : rule.match)
    if (matcher.distinguishes()) visit(std::string_view(matcher.key));
}

inline bool ignores_case_of_callers(const Rule& rule) {
  bool ignores = false;
  for_each_caller_key(rule, [&](std::string_view key) { ignores = ignores || rule.ignores_case(key); });
  return ignores;
}

/// True if `test` is true for an entry by which the rule distinguishes callers.
template <class Test>
bool any_caller_entry(const Rule& rule, const Descriptor& descriptor, const Test& test) {
  bool found = false;
  for_each_caller_key(rule, [&](std::string_view key) {
    const Entry* entry = find_entry(descriptor, key);
    found = found || (entry != nullptr && test(*entry));
  });
  return found;
}

/// The value of an entry that distinguishes callers. A missing entry (null) counts like an empty value.
inline std::string_view counted_value(const Entry* entry) {
  if (entry == nullptr) return {};
  return entry->counted_as.empty() ? entry->value : entry->counted_as;
}

/// True if every key is present and its value fits. Cost: O(matchers x entries).
bool fits(std::span<const Matcher> match, const Descriptor& descriptor);

/// False if the rule is `exact` and the descriptor has further entries that are not optional. It only counts
/// them: the keys of a match are unique, so if all are present and the numbers are equal, none is left over.
bool has_no_more_keys(const Rule& rule, const Descriptor& descriptor);

/// `fits` for a rule. An `exact` rule does not fit a descriptor with further entries, just as nested
/// descriptors in an Envoy file do not match a deeper request.
bool fits(const Rule& rule, const Descriptor& descriptor);
/// If the rule fits, `principal` contains the values by which it distinguishes callers, in the order of their
/// keys.
bool fits(const Rule& rule, const Descriptor& descriptor, std::vector<std::string_view>& principal);

/// Null if the set has no rule of this name.
const Rule* find_rule(const RuleSet& set, std::string_view name);

/// The name of a caller has only the keys that distinguish callers. This adds the other keys of the rule;
/// each matcher fits its own text.
void add_fixed_keys(const Rule& rule, std::vector<Entry>& entries);

/// Visits each key that the rule has in any place, some of them several times.
template <class Visit>
void for_each_used_key(const Rule& rule, const Visit& visit) {
  const auto visit_match = [&](const auto& part) {
    for (const Matcher& matcher : part.match) visit(matcher.key);
  };
  visit_match(rule);
  for (const Override& other : rule.overrides) visit_match(other);
  for (const Caller& caller : rule.enforcing) visit_match(caller);
  for (const Caller& caller : rule.ignoring) visit_match(caller);
  for_each_caller_key(rule, visit);
}

/// False if all its callers share one count.
inline bool tells_callers_apart(const Rule& rule) {
  bool has_key = false;
  for_each_caller_key(rule, [&](std::string_view) { has_key = true; });
  return has_key;
}

}  // namespace starling
