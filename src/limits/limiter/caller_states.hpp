/// Finds the hash from which the keys of a caller's counters follow, also if only its fingerprints are known.
#pragma once

#include <starling/request.hpp>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "limiter/clue_book.hpp"
#include "rules/indexed_rules.hpp"

namespace starling {

/// `rule` is a position in the rules.
class CallerStates {
 public:
  /// `rules` must outlive this.
  CallerStates(IndexedRules& rules, const KeyedHash& hash, std::uint32_t clues_max)
      : rules_(rules), hash_(hash), clues_(clues_max) {}

  ClueBook& clues() { return clues_; }
  /// Replaces `fitting` by the rules that match, also those that others replace.
  void find_fitting(std::string_view domain, const Descriptor& descriptor,
                    std::vector<std::uint32_t>& fitting);
  /// The question of the clue whose answer is `caller_state`. The same for a secret and for its stand-in.
  std::uint64_t question_of(std::uint32_t rule, const Descriptor& descriptor) const;
  /// `PrincipalHasher::state` of the caller. Nothing for a stand-in without a clue: decisions skip that rule.
  std::optional<std::uint64_t> caller_state(std::uint32_t rule, const Descriptor& descriptor) const;
  /// The same two for the counters of `RuleIndex::path_state`.
  std::uint64_t path_question_of(std::uint32_t rule, const Descriptor& descriptor) const {
    return hash_(question_of(rule, descriptor), rules_.index.path_state(rule));
  }
  std::optional<std::uint64_t> path_caller_state(std::uint32_t rule, const Descriptor& descriptor) const;

 private:
  std::uint64_t answer_of(std::uint32_t rule, const Descriptor& descriptor) const;

  IndexedRules& rules_;
  KeyedHash hash_;
  ClueBook clues_;
};

}  // namespace starling
