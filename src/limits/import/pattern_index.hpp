/// Finds patterns of values that may overlap with a given pattern, without comparing it with all of them.
///
/// Files with thousands of descriptors mostly list values of one key. Patterns that begin with different
/// exact values never overlap. So patterns are indexed by their first value, and those that begin with a
/// wildcard are kept separately.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <unordered_map>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

class PatternIndex {
 public:
  void add(const std::vector<Matcher>& pattern, std::size_t number) {
    all_.push_back(number);
    if (pattern.front().kind == Matcher::Kind::equal)
      by_first_[pattern.front().text].push_back(number);
    else
      wild_.push_back(number);
  }

  /// Calls `test` with the numbers of patterns that may overlap with `pattern`, until it returns true.
  /// Returns whether it did.
  template <class Test>
  bool any_near(const std::vector<Matcher>& pattern, const Test& test) const {
    if (pattern.front().kind != Matcher::Kind::equal) return std::any_of(all_.begin(), all_.end(), test);
    const auto same = by_first_.find(pattern.front().text);
    return std::any_of(wild_.begin(), wild_.end(), test) ||
           (same != by_first_.end() && std::any_of(same->second.begin(), same->second.end(), test));
  }

 private:
  std::vector<std::size_t> all_;
  std::vector<std::size_t> wild_;
  std::unordered_map<std::string, std::vector<std::size_t>> by_first_;
};

}  // namespace starling
