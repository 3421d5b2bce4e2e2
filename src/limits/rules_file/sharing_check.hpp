/// Checks a rule with `shrinks_with` against the shared rule that it names.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

/// Why the two cannot work together, and what to write; empty if they can. Both are rules of one domain.
std::string sharing_refusal(const Rule& rule, const Rule& shared);

/// A warning if these limits are so high that they shrink only when the shared bucket is nearly empty.
std::string odd_amount(const std::vector<Limit>& limits, LimitUnit unit, const Rule& shared);

struct OddWindow {
  std::string problem;
  std::string better;  ///< a duration
};
/// The first of these windows that shrinks and suits none of the shared buckets.
std::optional<OddWindow> odd_window(const std::vector<Limit>& limits, const Rule& shared);

/// What will share badly in a pair that is not refused.
std::vector<std::string> sharing_warnings(const Rule& rule, const Rule& shared);

}  // namespace starling
