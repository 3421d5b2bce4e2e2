#include "health/watches/rule_keys.hpp"

#include <absl/hash/hash.h>

#include <algorithm>
#include <utility>

#include "base/hash_tables.hpp"
#include "rules/matching.hpp"

namespace starling {
namespace {

bool has_keys_of(const Rule& rule, const Descriptor& descriptor) {
  if (!has_no_more_keys(rule, descriptor)) return false;
  return std::all_of(rule.match.begin(), rule.match.end(),
                     [&](const Matcher& matcher) { return find_entry(descriptor, matcher.key) != nullptr; });
}

}  // namespace

RuleKeys::RuleKeys(std::shared_ptr<const RuleSet> rules) : rules_(std::move(rules)) {
  absl::flat_hash_set<std::size_t> known;
  for (const Rule& rule : rules_->rules) {
    const std::string_view name = rule.domain.empty() ? rules_->domain : rule.domain;
    const auto [place, is_new] = by_name_.try_emplace(name, static_cast<std::uint32_t>(domains_.size()));
    if (is_new) domains_.push_back({.name = name, .combinations = {}});
    Domain& domain = domains_[place->second];
    std::size_t hash = absl::HashOf(name, rule.exact);
    for (const Matcher& matcher : rule.match) hash = absl::HashOf(hash, matcher.key);
    if (!known.insert(hash).second) continue;
    if (domain.combinations.size() < combinations_max)
      domain.combinations.push_back(&rule);
    else
      domain.is_complete = false;
  }
}

const RuleKeys::Domain* RuleKeys::find(std::string_view name) const {
  const auto found = by_name_.find(name.empty() ? std::string_view(rules_->domain) : name);
  return found == by_name_.end() ? nullptr : &domains_[found->second];
}

bool RuleKeys::could_fit(const Domain& domain, const Request& request) {
  if (!domain.is_complete || request.descriptors.size() > descriptors_max) return true;
  return std::any_of(request.descriptors.begin(), request.descriptors.end(),
                     [&](const Descriptor& descriptor) {
                       return std::any_of(domain.combinations.begin(), domain.combinations.end(),
                                          [&](const Rule* rule) { return has_keys_of(*rule, descriptor); });
                     });
}

}  // namespace starling
