#include "base/rule_room.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace starling {

void RuleRoom::set_rules_count(std::size_t count, std::span<const RuleTag> sent) {
  sent_.assign(sent.begin(), sent.end());
  std::ranges::sort(sent_);
  count = std::max(count, sent.size() + 1) - sent.size();
  reserve_ = size_ / 4 / (count + 1);
  sent_reserve_ = reserve_ / (sent.size() + 1);
  reserves_max_ = (count + 3) * reserve_;  // with the three tags that are no rules
  shared_ = size_ - sent_reserve_ + on_top_;
  shared_used_ = 0;
  last_rule_ = no_tag;
  for (const auto& [rule, used] : used_) shared_used_ += above(reserve_of(RuleTag{rule}), used);
}

std::size_t RuleRoom::reserve_of(RuleTag rule) const {
  if (sent_.empty()) return reserve_;
  return rule == request_limits_tag || std::ranges::binary_search(sent_, rule) ? sent_reserve_ : reserve_;
}

std::size_t& RuleRoom::select(RuleTag rule) {
  last_used_ = &used_[rule.value];
  last_rule_ = rule;
  last_reserve_ = reserve_of(rule);
  return *last_used_;
}

void RuleRoom::give_back(RuleTag rule, std::size_t amount) {
  std::size_t& used = last_rule_ == rule ? *last_used_ : select(rule);
  STARLING_CHECK(amount <= used);
  shared_used_ -= above(last_reserve_, used) - above(last_reserve_, used - amount);
  used -= amount;
  total_ -= amount;
  if (used > 0) return;
  used_.erase(rule.value);
  last_rule_ = no_tag;
}

std::size_t RuleRoom::used_by(RuleTag rule) const {
  if (rule == last_rule_) return *last_used_;
  const auto found = used_.find(rule.value);
  return found == used_.end() ? 0 : found->second;
}

RuleTag RuleRoom::fullest() const {
  const auto most = std::max_element(used_.begin(), used_.end(), [](const auto& a, const auto& b) {
    return a.second != b.second ? a.second < b.second : a.first < b.first;
  });
  return most == used_.end() ? unknown_rule_tag : RuleTag{most->first};
}

}  // namespace starling
