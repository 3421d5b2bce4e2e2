/// Index of the runtime overrides by rule name, so that a document of 10,000 rules and 10,000 overrides needs
/// one lookup per rule.
#pragma once

#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/view.hpp"

namespace starling::admin {

class OverrideIndex {
 public:
  /// `overrides` must outlive this.
  explicit OverrideIndex(const std::vector<OverrideView>& overrides);

  /// The overrides that name `rule`, in their order. With an empty name: the overrides for all rules.
  std::span<const OverrideView* const> about(std::string_view rule) const;
  /// The same, of one kind only.
  std::vector<const OverrideView*> about(std::string_view rule, RuntimeOverride::Kind kind) const;

  struct Learning {
    bool learning = false;
    const OverrideView* decided_by = nullptr;  ///< the override that decides; null: the rules file does
  };
  /// Whether `rule` learns, for callers that are in no list and have no override.
  Learning learning(const RuleSet& set, const Rule& rule) const;

 private:
  std::unordered_map<std::string_view, std::vector<const OverrideView*>> by_rule_;
};

}  // namespace starling::admin
