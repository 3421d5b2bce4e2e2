/// Bounds the requests that wait for a claim, by their number and by their bytes. Each rule has a reserve of
/// both, so a flood of one strict rule does not deny the requests of another.
#pragma once

#include <cstddef>
#include <span>

#include "base/rule_room.hpp"

namespace starling {

class WaitingBounds {
 public:
  static constexpr std::size_t requests_max = 20'000;
  static constexpr std::size_t bytes_max = std::size_t{32} << 20U;

  void set_rules_count(std::size_t count, std::span<const RuleTag> sent = {}) {
    requests_.set_rules_count(count, sent);
    bytes_.set_rules_count(count, sent);
  }
  bool fits(RuleTag rule) const { return requests_.fits(rule) && bytes_.fits(rule); }
  void enter(RuleTag rule, std::size_t bytes) {
    requests_.take(rule);
    bytes_.take(rule, bytes);
  }
  void leave(RuleTag rule, std::size_t bytes) {
    requests_.give_back(rule);
    bytes_.give_back(rule, bytes);
  }

 private:
  RuleRoom requests_{requests_max};
  RuleRoom bytes_{bytes_max};
};

}  // namespace starling
