/// The clues that a node has (`base/clue.hpp`), by their questions and in the order of their arrival.
///
/// The rows are a ring, and a *position* counts the steps of the hand that goes round it. So whoever has read
/// up to a position, a peer or the saved file, finds all that is new between there and `end`.
///
/// The hard case is a flood of invented keys. In a full ring the hand passes over clues that are needed for
/// longer than the new one, so callers of a limit per second do not displace those of a budget per month. It
/// also passes the clues within the reserve of another rule. A clue never becomes false, so it stays after
/// its time until the hand comes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "base/clue.hpp"
#include "base/rule_room.hpp"
#include "counter/growing_index.hpp"

namespace starling {

class ClueBook {
 public:
  using Position = std::uint64_t;
  enum class Source : std::uint8_t {
    here,
    pushed,  ///< a peer has just made it, or it was saved
    copied,  ///< from the book of a peer
  };
  /// Rows that the hand passes over for one clue. Then that clue is dropped.
  static constexpr std::size_t passes_max = 512;

  explicit ClueBook(std::uint32_t clues_max) : clues_max_(clues_max), index_(clues_max), room_(clues_max) {}

  void set_rules_count(std::size_t count, std::span<const RuleTag> sent = {}) {
    room_.set_rules_count(count, sent);
  }
  /// Clues that are not needed after this second no longer take from the reserve of their rule.
  void on_time(std::uint64_t now_s);

  /// Does nothing if the book has this question for at least as long.
  void add(const Clue& clue, Source source);
  /// Null if there is none. Valid until the next `add`.
  const Clue* find(std::uint64_t question) const;

  /// Calls `visit(clue, source)` from a position on, until it returns false or `rows_max` rows are read.
  /// Returns the position after the last row read.
  template <class Visit>
  Position read(Position from, std::size_t rows_max, const Visit& visit) const {
    Position at = std::clamp<Position>(from, end_ - rows_.size(), end_);
    for (const Position last = at + std::min<Position>(end_ - at, rows_max); at < last;) {
      const std::size_t row = at++ % clues_max_;
      if (rows_[row].until_s != 0 && !visit(rows_[row], sources_[row])) break;
    }
    return at;
  }

  Position end() const { return end_; }
  /// The position after the last clue from `Source::here`.
  Position own_end() const { return own_end_; }
  /// Equal in books with the same clues.
  std::uint64_t digest() const { return digest_; }

 private:
  std::uint32_t row_of(std::uint64_t question) const;
  bool may_replace(const Clue& old, const Clue& clue, Source source) const;
  std::uint32_t take_row(const Clue& clue, Source source);
  void free_row(std::uint32_t row);

  std::uint32_t clues_max_;
  GrowingIndex index_;
  std::vector<Clue> rows_;  // `until_s` is 0 in a free row
  std::vector<Source> sources_;
  // The clues that are needed after `now_s_`: by rule, and by `until_s` and rule.
  RuleRoom room_;
  std::map<std::pair<std::uint32_t, RuleTag>, std::size_t> needed_;
  std::uint64_t now_s_ = 0;
  Position end_ = 0;
  Position own_end_ = 0;
  std::uint64_t digest_ = 0;
};

}  // namespace starling
