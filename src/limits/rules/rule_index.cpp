#include "rules/rule_index.hpp"

#include <algorithm>

#include "base/amount_text.hpp"
#include "counter/window.hpp"
#include "rules/principal_hash.hpp"

namespace starling {
namespace {

bool has_overrides(const Rule& rule) {
  return !rule.overrides.empty() || !rule.enforcing.empty() || !rule.ignoring.empty();
}

bool has_path_of_its_own(const Rule& rule) {
  const auto is_fixed = [](const Matcher& matcher) { return matcher.kind == Matcher::Kind::equal; };
  return !rule.counted_path.empty() &&
         (rule.counted_path != rule.counted_name() || rule.by || std::ranges::any_of(rule.match, is_fixed));
}

bool possible(const RuntimeOverride& runtime) {
  if (runtime.limits.empty()) return runtime.unlimited;
  return std::all_of(runtime.limits.begin(), runtime.limits.end(), [](const Limit& limit) {
    return limit.window_s >= window_s_min && limit.window_s <= window_s_max &&
           limit.requests <= limit_requests_max;
  });
}

}  // namespace

void RuleIndex::build(const RuleSet& set, const KeyedHash& hash) {
  domains_.clear();
  domain_by_name_.clear();
  rule_by_name_.clear();
  rules_.clear();
  unit_keys_ = {};
  usage_keys_ = {};
  rules_.resize(set.rules.size());
  default_domain_ = set.domain;
  domain_of(set.domain, hash);
  for (std::uint32_t i = 0; i < set.rules.size(); ++i) {
    const Rule& rule = set.rules[i];
    const std::string_view domain = rule.domain.empty() ? set.domain : rule.domain;
    rule_by_name_.emplace(rule.name, i);
    if (!rule.renamed_from.empty()) rule_by_name_.emplace(rule.renamed_from, i);
    PrincipalHasher hasher(hash, domain, rule.counted_name());
    if (rule.by && !rule.is_sent) hasher.add_keys(*rule.by);
    rules_[i].key_state = hasher.state();
    if (has_path_of_its_own(rule))
      rules_[i].path_state = PrincipalHasher(hash, domain, rule.counted_path).state();
    if (has_overrides(rule)) overrides_of(rule, rules_[i]);
    domain_of(domain, hash);
    if (!rule.is_sent) note_unit_keys(rule);
  }
  for (const std::string& domain : set.empty_domains) domain_of(domain, hash);
  find_rules(set);
  add_replaces(set);
  set_override(set, {});
}

RuleIndex::Domain& RuleIndex::domain_of(std::string_view name, const KeyedHash& hash) {
  const auto [found, is_new] = domain_by_name_.try_emplace(name, static_cast<std::uint32_t>(domains_.size()));
  if (is_new)
    domains_.push_back({.name = name,
                        .number = found->second,
                        .request_key_state = PrincipalHasher(hash, name, request_rule_name).state()});
  return domains_[found->second];
}

std::optional<std::uint32_t> RuleIndex::find_rule(RuleTag wanted) const {
  for (std::uint32_t rule = 0; rule < rules_.size(); ++rule)
    if (tag(rule) == wanted) return rule;
  return std::nullopt;
}

void RuleIndex::note_unit_keys(const Rule& rule) {
  const auto note = [&](std::string_view key) {
    if (const auto unit = parse_unit(key)) unit_keys_[static_cast<std::size_t>(*unit)] = true;
    if (const auto field = parse_usage_field(key)) usage_keys_[static_cast<std::size_t>(*field)] = true;
  };
  for (const Matcher& matcher : rule.match) note(matcher.key);
  if (rule.by) std::for_each(rule.by->begin(), rule.by->end(), note);
  for (const Override& other : rule.overrides)
    for (const Matcher& matcher : other.match) note(matcher.key);
}

std::span<const Limit> RuleIndex::file_limits(std::uint32_t rule, const Descriptor& descriptor) const {
  const auto& exceptions = rules_[rule].exceptions;
  return exceptions == nullptr ? std::span<const Limit>() : exceptions->file_limits(descriptor);
}

void RuleIndex::find_rules(const RuleSet& set) {
  std::vector<std::vector<std::uint32_t>> rules(domains_.size());
  std::vector<std::vector<std::uint32_t>> replacing(domains_.size());
  for (std::uint32_t i = 0; i < set.rules.size(); ++i) {
    const Rule& rule = set.rules[i];
    const std::uint32_t domain = domain_by_name_.at(rule.domain.empty() ? set.domain : rule.domain);
    rules[domain].push_back(i);
    if (!rule.replaces.empty()) replacing[domain].push_back(i);
  }
  for (std::size_t i = 0; i < domains_.size(); ++i) {
    domains_[i].rules.build(set.rules, std::move(rules[i]));
    domains_[i].replacing.build(set.rules, std::move(replacing[i]));
  }
}

void RuleIndex::add_replaces(const RuleSet& set) {
  for (std::uint32_t i = 0; i < set.rules.size(); ++i)
    for (const std::string& name : set.rules[i].replaces) {
      const auto found = rule_by_name_.find(name);
      if (found != rule_by_name_.end() && found->second != i) rules_[i].replaces.push_back(found->second);
    }
}

void RuleIndex::set_override(const RuleSet& set, std::span<const RuntimeOverride> runtime) {
  runtime_for_all_.clear();
  mixing_.clear();
  RuntimeOverrides learning_of_all;
  absl::flat_hash_map<std::string_view, RuntimeOverrides> learning_of_rule;
  for (const RuntimeOverride& one : runtime)
    if (one.kind == RuntimeOverride::Kind::learning)
      (one.rule.empty() ? learning_of_all : learning_of_rule[one.rule]).push_back(one);

  for (std::uint32_t i = 0; i < rules_.size(); ++i) {
    if (rules_[i].exceptions != nullptr) rules_[i].exceptions->clear_override();
    auto own = learning_of_rule.find(set.rules[i].counted_name());
    if (own == learning_of_rule.end()) own = learning_of_rule.find(set.rules[i].name);
    rules_[i].terms =
        own_terms(set, set.rules[i], own == learning_of_rule.end() ? learning_of_all : own->second);
    rules_[i].terms.rule = tag(i);
  }
  request_terms_ = own_terms(set, Rule{}, learning_of_all);
  request_terms_.source = LimitSource::request;
  request_terms_.rule = request_limits_tag;

  for (std::uint32_t i = 0; i < runtime.size(); ++i) {
    const RuntimeOverride& one = runtime[i];
    if (one.kind == RuntimeOverride::Kind::learning) continue;
    const auto found = rule_by_name_.find(one.rule);
    if (found != rule_by_name_.end() && one.kind == RuntimeOverride::Kind::limits)
      set_runtime_limits(set.rules[found->second], rules_[found->second], one, i);
    else if (found != rule_by_name_.end())
      overrides_of(set.rules[found->second], rules_[found->second]).add_runtime(one, i);
    else if (one.rule.empty() && one.kind != RuntimeOverride::Kind::limits)
      runtime_for_all_.add(one.principal, one.match,
                           {.enforcing = one.kind == RuntimeOverride::Kind::enforcing,
                            .ignoring = one.kind == RuntimeOverride::Kind::ignoring});
  }

  for (std::uint32_t i = 0; i < rules_.size(); ++i) {
    std::unique_ptr<RuleOverrides>& exceptions = rules_[i].exceptions;
    if (!runtime_for_all_.empty())
      overrides_of(set.rules[i], rules_[i]);
    else if (exceptions != nullptr && exceptions->empty())
      exceptions.reset();
    if (set.rules[i].is_sent ||
        (set.rules[i].admission == Admission::strict && exceptions != nullptr && exceptions->mixes_limits()))
      mixing_.insert(tag(i).value);
  }
}

void RuleIndex::set_runtime_limits(const Rule& rule, Indexed& indexed, const RuntimeOverride& runtime,
                                   std::uint32_t index) {
  if (!possible(runtime)) return;
  if (!runtime.match.empty()) {
    overrides_of(rule, indexed).add_runtime(runtime, index);
    return;
  }
  indexed.terms.limits = runtime.limits;
  indexed.terms.unlimited = runtime.unlimited;
  indexed.terms.source = LimitSource::live;
  indexed.terms.override_index = index;
}

bool RuleIndex::only_learns() const {
  bool has_limits = false;
  for (const Indexed& rule : rules_) {
    if (rule.terms.unlimited) continue;
    if (!rule.terms.learning) return false;
    has_limits = true;
  }
  return has_limits;
}

Terms RuleIndex::own_terms(const RuleSet& set, const Rule& rule, const RuntimeOverrides& learning) {
  const Learning decided = learning_of(set, rule, learning);
  return Terms{
      .limits = rule.limits,
      .unlimited = rule.unlimited,
      .learning = decided.learning,
      .enforced_by = decided.decided_by == nullptr ? EnforcementSource::file : EnforcementSource::live,
      .at_once = rule.at_once};
}

RuleOverrides& RuleIndex::overrides_of(const Rule& rule, Indexed& indexed) {
  if (indexed.exceptions == nullptr) indexed.exceptions = std::make_unique<RuleOverrides>(rule);
  return *indexed.exceptions;
}

std::vector<std::string_view> RuleIndex::domain_names() const {
  std::vector<std::string_view> names;
  for (const Domain& domain : domains_) names.push_back(domain.name);
  return names;
}

RuleIndex::Domain* RuleIndex::find_domain(std::string_view name) {
  if (name.empty() || name == default_domain_) return &domains_.front();
  const auto found = domain_by_name_.find(name);
  return found == domain_by_name_.end() ? nullptr : &domains_[found->second];
}

std::optional<std::uint32_t> RuleIndex::find_rule(std::string_view name) const {
  const auto found = rule_by_name_.find(name);
  return found == rule_by_name_.end() ? std::nullopt : std::optional(found->second);
}

Terms RuleIndex::request_terms(const Descriptor& descriptor) const {
  Terms terms = request_terms_;
  if (!runtime_for_all_.empty())
    terms.follow(runtime_for_all_.find(descriptor), EnforcementSource::live_list);
  return terms;
}

}  // namespace starling
