/// Divides the room in a table among rules, so that a flood of one rule cannot take all of it.
///
/// Each rule has a *reserve* that no other rule takes. What it holds beyond that comes from a part that all
/// rules share, first come first served. The shared part is the size less one reserve, so a single rule can
/// hold the whole size, and the reserves of the others come on top of it.
///
/// Any tag gets a reserve, also that of a rule which only a peer has. So the sum of all reserves in use has a
/// bound of its own, and the table holds at most 11/8 of the size.
///
/// Limits that requests send may have thousands of names, so they divide a single reserve among them. The
/// shared part then grows, so that one of them can still hold the whole size, and the bound is 12/8.
///
/// Source: "sharing with a minimum allocation" of Kamoun and Kleinrock (1980), for the buffers of a switch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/row_label.hpp"

namespace starling {

class RuleRoom {
 public:
  explicit RuleRoom(std::size_t size) : size_(size) { set_rules_count(1); }
  RuleRoom(const RuleRoom&) = delete;  // `last_used_` points into `used_`
  RuleRoom& operator=(const RuleRoom&) = delete;

  /// A quarter of the size is divided among the rules and the limits that come with requests. O(tags in use).
  /// `sent`: the tags of those among the `count` rules that requests send.
  void set_rules_count(std::size_t count, std::span<const RuleTag> sent = {});

  /// Makes the shared part larger by this much, for rows that come on top of the size.
  void set_on_top(std::size_t amount) {
    shared_ = shared_ - on_top_ + amount;
    on_top_ = amount;
  }

  /// True if the rule may take more.
  bool fits(RuleTag rule) const { return has_shared_room() || has_reserve(rule); }
  /// `extra`: as if the shared part were that much larger.
  bool has_shared_room(std::size_t extra = 0) const {
    return shared_used_ < shared_ + extra && total_ < shared_ + reserves_max_ + extra;
  }
  /// True if the rule holds less than its reserve.
  bool has_reserve(RuleTag rule) const {
    return used_by(rule) < reserve_of(rule) && total_ - shared_used_ < reserves_max_;
  }

  /// Also where it does not fit.
  void take(RuleTag rule, std::size_t amount = 1) {
    std::size_t& used = last_rule_ == rule ? *last_used_ : select(rule);
    shared_used_ += used >= last_reserve_ ? amount : above(last_reserve_, used + amount);
    used += amount;
    total_ += amount;
  }
  void give_back(RuleTag rule, std::size_t amount = 1);

  std::size_t used_by(RuleTag rule) const;
  /// The rule that holds the most. O(tags in use).
  RuleTag fullest() const;
  /// How much of the size that rule cannot take any more. O(1) if any rule is above its reserve.
  std::size_t filled() const {
    return above(on_top_, shared_used_ > 0 ? sent_reserve_ + shared_used_ : used_by(fullest()));
  }
  std::size_t shared_left() const { return shared_ > shared_used_ ? shared_ - shared_used_ : 0; }
  std::size_t total() const { return total_; }
  std::size_t size() const { return size_; }
  std::size_t reserve() const { return reserve_; }
  std::size_t reserve_of(RuleTag rule) const;

 private:
  static constexpr RuleTag no_tag{rule_tag_max + 1};

  static std::size_t above(std::size_t reserve, std::size_t used) {
    return used > reserve ? used - reserve : 0;
  }
  std::size_t& select(RuleTag rule);

  std::size_t size_;
  std::size_t reserve_ = 0;
  std::size_t sent_reserve_ = 0;
  std::vector<RuleTag> sent_;  // sorted
  std::size_t reserves_max_ = 0;
  std::size_t on_top_ = 0;
  std::size_t shared_ = 0;
  std::size_t shared_used_ = 0;
  std::size_t total_ = 0;
  std::unordered_map<std::uint32_t, std::size_t> used_;  // by tag
  // A flood is of one rule, so most calls need no lookup.
  RuleTag last_rule_ = no_tag;
  std::size_t* last_used_ = nullptr;
  std::size_t last_reserve_ = 0;
};

}  // namespace starling
