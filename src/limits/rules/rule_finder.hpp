/// An index over rules: finds those that may fit a descriptor without trying them all, in the order of the
/// file.
///
/// A rule fits only if all its conditions hold, so it is enough to look for it under one of them: its anchor,
/// the condition that the fewest rules share. An equal value is found by one lookup, and so is `*` for a key.
/// Prefixes take one lookup for each prefix length that the key has, networks one for each network length (at
/// most 129). A pattern is found by the text before its first `*`, a list by each of its values. Only the
/// rules that share an anchor are then tried. So with ten thousand rules for as many paths a request costs
/// two lookups. A list with networks of many lengths is quicker to search than to look up, so a few rules
/// with such lists have no anchor and are always tried.
///
/// If several anchors lead to rules, these are merged in the order of the file. So a caller that stops early
/// has seen the first of them (at most 128 limits apply to a request).
#pragma once

#include <starling/request.hpp>

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/hash_tables.hpp"
#include "rules/rules.hpp"

namespace starling {

class RuleFinder {
 public:
  /// Up to this number all rules are tried one by one, without the index.
  static constexpr std::size_t tried_one_by_one_max = 6;

  /// `rules`: indices in `all`, ascending. Views of `all` are kept.
  void build(std::span<const Rule> all, std::vector<std::uint32_t> rules);

  bool empty() const { return rules_.empty(); }

  /// Calls `visit` with each rule that may fit, in order and once, until it returns false; then this returns
  /// false too. No allocation.
  template <class Visit>
  bool for_each_candidate(const Descriptor& descriptor, const Visit& visit) {
    if (anchors_.empty()) return for_each(rules_, visit);
    find_lists(descriptor);
    if (lists_.size() == 1) return for_each(lists_[0], visit);
    std::make_heap(lists_.begin(), lists_.end(), later);
    for (std::uint32_t last = no_rule_yet; !lists_.empty();) {
      std::pop_heap(lists_.begin(), lists_.end(), later);
      List& list = lists_.back();
      const std::uint32_t rule = list.front();
      list = list.subspan(1);
      if (list.empty())
        lists_.pop_back();
      else
        std::push_heap(lists_.begin(), lists_.end(), later);
      if (rule != last && !visit(rule)) return false;
      last = rule;
    }
    return true;
  }

 private:
  static constexpr std::uint32_t no_rule_yet = 0xFFFF'FFFF;

  using List = std::span<const std::uint32_t>;
  template <class Visit>
  static bool for_each(List rules, const Visit& visit) {
    for (const std::uint32_t rule : rules)
      if (!visit(rule)) return false;
    return true;
  }
  static bool later(const List& a, const List& b) { return a.front() > b.front(); }

  /// The kinds of anchors that rules have for one key.
  struct Key {
    bool has_equal = false;
    bool ignores_case = false;               // in some rule
    std::vector<std::size_t> prefix_bytes;   // existing lengths; 0 for any value
    std::vector<std::uint8_t> network_bits;  // existing lengths
  };
  static std::uint64_t hash_of(std::string_view key, Matcher::Kind kind, std::string_view text);
  static std::uint64_t hash_of(std::string_view key, const Network& network);
  static std::uint64_t hash_of(const Matcher& matcher);

  using Counts = absl::flat_hash_map<std::uint64_t, std::size_t>;
  void anchor(const Rule& rule, std::uint32_t index, const Counts& asked);
  /// Fills `lists_` with the lists of rules that may fit.
  void find_lists(const Descriptor& descriptor);
  void find_lists(const Key& key, const Entry& entry);
  void add_list(std::uint64_t hash);

  std::vector<std::uint32_t> rules_;      // all
  std::vector<std::uint32_t> always_;     // those without an anchor
  std::size_t searched_lists_count_ = 0;  // of those rules
  absl::flat_hash_map<std::string_view, Key> keys_;
  // By hash of the anchor. On a hash collision two anchors share a list; `visit` checks each rule anyway.
  absl::flat_hash_map<std::uint64_t, std::vector<std::uint32_t>> anchors_;
  std::vector<List> lists_;  // scratch, with capacity for the largest possible number
};

}  // namespace starling
