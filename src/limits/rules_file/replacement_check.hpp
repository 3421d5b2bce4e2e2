/// Finds cycles in `replaces`: rules that replace each other, so that none of them would ever apply.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

struct ReplacementCircle {
  const Rule* rule = nullptr;      ///< the one whose `replaces` closes the cycle
  std::size_t replaces_index = 0;  ///< index of the name in that `replaces`
  std::string message;
};

/// Returns one entry for each name that closes a cycle in a depth-first walk in the order of `rules`. Empty
/// if and only if there is no cycle. Unknown names are skipped. Cost: O(rules + names in `replaces`), without
/// recursion.
std::vector<ReplacementCircle> replacement_circles(std::span<const Rule* const> rules);

}  // namespace starling
