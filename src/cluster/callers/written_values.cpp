#include "callers/written_values.hpp"

#include "rules/matching.hpp"

namespace starling {
namespace {

/// Calls `visit(principal, match)` for each place in the rules that selects callers.
template <class Visit>
void for_each_selection(const RuleSet& set, const Visit& visit) {
  for (const Rule& rule : set.rules) {
    visit({}, rule.match);
    for (const Override& each : rule.overrides) visit({}, each.match);
    for (const Caller& each : rule.enforcing) visit(each.principal, each.match);
    for (const Caller& each : rule.ignoring) visit(each.principal, each.match);
  }
}

template <class Visit>
void for_each_full_value(std::string_view principal, std::span<const Matcher> match, const Visit& visit) {
  if (!principal.empty() && !is_fingerprint(principal)) visit(principal);
  for (const Matcher& matcher : match)
    for (const Matcher& choice : matcher.alternatives())
      if (choice.kind == Matcher::Kind::equal && !is_fingerprint(choice.text)) visit(choice.text);
}

}  // namespace

void WrittenValues::on_rules() {
  file_patterns_.reset();
  patterns_.reset();
  file_values_.reset();
  caller_keys_.reset();
}

const KeyPatterns& WrittenValues::patterns(std::string_view key) {
  const auto add = [](Patterns& to, std::span<const Matcher> match) {
    for (const Matcher& matcher : match)
      for (const Matcher& choice : matcher.alternatives())
        if (KeyPatterns::is_pattern(choice)) to[choice.key].add(choice);
  };
  if (!file_patterns_) {
    Patterns& found = file_patterns_.emplace();
    for_each_selection(limiter_.rules(),
                       [&](std::string_view, std::span<const Matcher> match) { add(found, match); });
  }
  if (!patterns_) {
    Patterns& found = patterns_.emplace(*file_patterns_);
    for (const RuntimeOverride& each : limiter_.runtime_overrides()) add(found, each.match);
  }
  const auto found = patterns_->find(key);
  return found == patterns_->end() ? no_patterns_ : found->second;
}

std::optional<std::string_view> WrittenValues::value_of(Fingerprint fingerprint) {
  if (!file_values_) {
    auto& values = file_values_.emplace();
    for_each_selection(limiter_.rules(), [&](std::string_view principal, std::span<const Matcher> match) {
      for_each_full_value(principal, match, [&](std::string_view value) {
        values.emplace(Fingerprint::of(value).value, value);
      });
    });
  }
  if (const auto found = file_values_->find(fingerprint.value); found != file_values_->end())
    return found->second;
  std::optional<std::string_view> found;
  for (const RuntimeOverride& each : limiter_.runtime_overrides())
    for_each_full_value(each.principal, each.match, [&](std::string_view value) {
      if (Fingerprint::of(value) == fingerprint) found = value;
    });
  return found;
}

const std::set<std::string_view>& WrittenValues::caller_keys() {
  if (caller_keys_) return *caller_keys_;
  auto& keys = caller_keys_.emplace();
  for (const Rule& rule : limiter_.rules().rules)
    for_each_caller_key(rule, [&](std::string_view key) { keys.insert(key); });
  return keys;
}

}  // namespace starling
