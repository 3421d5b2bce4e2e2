#include "admin/override_index.hpp"

#include <functional>

namespace starling::admin {

OverrideIndex::OverrideIndex(const std::vector<OverrideView>& overrides) {
  for (const OverrideView& view : overrides) by_rule_[view.what.rule].push_back(&view);
}

std::span<const OverrideView* const> OverrideIndex::about(std::string_view rule) const {
  const auto found = by_rule_.find(rule);
  if (found == by_rule_.end()) return {};
  return found->second;
}

std::vector<const OverrideView*> OverrideIndex::about(std::string_view rule,
                                                      RuntimeOverride::Kind kind) const {
  std::vector<const OverrideView*> views;
  for (const OverrideView* view : about(rule))
    if (view->what.kind == kind) views.push_back(view);
  return views;
}

OverrideIndex::Learning OverrideIndex::learning(const RuleSet& set, const Rule& rule) const {
  std::vector<const OverrideView*> views = about(rule.name, RuntimeOverride::Kind::learning);
  for (const OverrideView* view : about({}, RuntimeOverride::Kind::learning)) views.push_back(view);
  std::vector<std::reference_wrapper<const RuntimeOverride>> overrides;
  overrides.reserve(views.size());
  for (const OverrideView* view : views) overrides.emplace_back(view->what);
  const starling::Learning verdict = learning_of(set, rule, overrides);
  for (const OverrideView* view : views)
    if (&view->what == verdict.decided_by) return {verdict.learning, view};
  return {verdict.learning, nullptr};
}

}  // namespace starling::admin
