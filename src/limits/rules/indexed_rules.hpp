/// Rules together with their index.
///
/// Building the index takes time in proportion to the rules, and so does deleting them: 0.1 s for 100,000
/// overrides. So on a reload another thread than that of the event loop does both.
#pragma once

#include <memory>
#include <utility>

#include "base/keyed_hash.hpp"
#include "rules/rule_index.hpp"
#include "rules/rules.hpp"

namespace starling {

struct IndexedRules {
  IndexedRules(RuleSet set, const KeyedHash& hash) : rules(std::make_shared<const RuleSet>(std::move(set))) {
    index.build(*rules, hash);
  }

  std::shared_ptr<const RuleSet> rules;  ///< never null, except in an object that was moved from
  RuleIndex index;                       ///< of `rules`
};

}  // namespace starling
