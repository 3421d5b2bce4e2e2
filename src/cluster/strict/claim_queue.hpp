/// The requests that wait for the next claim, by their numbers.
///
/// Usually a claim takes all of them. The order matters when the egress limit lets it take only some. Rules
/// then take turns, so that a flood of one does not hold up the others. Within a rule the newest go first:
/// otherwise each request would get its claim just when its time is over, and none would pass.
#pragma once

#include <cstdint>
#include <deque>
#include <iterator>
#include <map>

#include "base/row_label.hpp"

namespace starling {

class ClaimQueue {
 public:
  bool empty() const { return by_rule_.empty(); }
  void push(RuleTag rule, std::uint64_t number) { by_rule_[rule.value].push_back(number); }
  /// The queue must not be empty.
  std::uint64_t pop() {
    auto next = by_rule_.upper_bound(last_rule_);
    if (next == by_rule_.end()) next = by_rule_.begin();
    last_rule_ = next->first;
    std::deque<std::uint64_t>& numbers = next->second;
    const std::uint64_t number = is_behind_ ? numbers.back() : numbers.front();
    is_behind_ ? numbers.pop_back() : numbers.pop_front();
    if (numbers.empty()) by_rule_.erase(next);
    return number;
  }
  /// Call when a claim has taken what it can.
  void on_claimed() { is_behind_ = !empty(); }

  template <class IsOver>
  void erase_if(const IsOver& is_over) {
    for (auto next = by_rule_.begin(); next != by_rule_.end();) {
      std::erase_if(next->second, is_over);
      next = next->second.empty() ? by_rule_.erase(next) : std::next(next);
    }
  }

 private:
  std::map<std::uint32_t, std::deque<std::uint64_t>> by_rule_;  // none is empty
  std::uint32_t last_rule_ = 0;
  bool is_behind_ = false;
};

}  // namespace starling
