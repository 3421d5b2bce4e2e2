/// Everything that an engine computes from new rules, so that another thread can do it before the engine gets
/// them.
#pragma once

#include <cstdint>

#include "base/keyed_hash.hpp"
#include "rules/indexed_rules.hpp"

namespace starling {

struct PreparedRules {
  /// `hash`: that of the engine's cluster.
  PreparedRules(RuleSet set, const KeyedHash& hash);

  IndexedRules indexed;
  std::uint64_t digest = 0;
  std::uint64_t span_ms_smallest = 0;
};

}  // namespace starling
