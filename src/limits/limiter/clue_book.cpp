#include "limiter/clue_book.hpp"

#include <absl/hash/hash.h>

namespace starling {
namespace {

/// Differs in each process, so that no client can choose keys that crowd one part of the index.
std::uint32_t hash_of_question(std::uint64_t question) {
  return static_cast<std::uint32_t>(absl::HashOf(question));
}

std::uint64_t digest_of_clue(const Clue& clue) {
  return clue.question * (2 * std::uint64_t{clue.until_s} + 1);
}

}  // namespace

void ClueBook::add(const Clue& clue, Source source) {
  const Clue* known = find(clue.question);
  if (clue.until_s <= (known == nullptr ? 0 : known->until_s)) return;
  // A copy displaces only clues that end earlier, and else leaves the hand where it is. Otherwise two full
  // books would copy each other without end.
  const bool is_copy = source == Source::copied;
  const std::uint32_t at = take_row(clue.until_s - (is_copy ? 1 : 0));
  if (at == GrowingIndex::none) {
    if (!is_copy) end_ += passes_max;
    return;
  }
  if (known != nullptr) free_row(row_of(clue.question));
  free_row(at);
  rows_[at].clue = clue;
  rows_[at].source = source;
  index_.insert(
      hash_of_question(clue.question), at,
      [this](std::uint32_t row) { return hash_of_question(rows_[row].clue.question); },
      [this](std::uint32_t row) { __builtin_prefetch(&rows_[row]); });
  digest_ ^= digest_of_clue(clue);
  if (source == Source::here) own_end_ = end_;
}

const Clue* ClueBook::find(std::uint64_t question) const {
  const std::uint32_t at = row_of(question);
  return at == GrowingIndex::none ? nullptr : &rows_[at].clue;
}

std::uint32_t ClueBook::row_of(std::uint64_t question) const {
  return index_.find(hash_of_question(question),
                     [&](std::uint32_t row) { return rows_[row].clue.question == question; });
}

std::uint32_t ClueBook::take_row(std::uint32_t until_s) {
  if (rows_.size() < clues_max_) {
    rows_.reserve(clues_max_);  // only address space; growing later would move all rows and stall a request
    rows_.emplace_back();
  }
  for (std::size_t passes = 0; passes < passes_max; ++passes) {
    const auto at = static_cast<std::uint32_t>((end_ + passes) % clues_max_);
    if (rows_[at].clue.until_s <= until_s) {
      end_ += passes + 1;
      return at;
    }
    rows_[at].source = Source::copied;  // peers have been told of it
  }
  return GrowingIndex::none;
}

void ClueBook::free_row(std::uint32_t row) {
  Clue& clue = rows_[row].clue;
  if (clue.until_s == 0) return;
  index_.erase(hash_of_question(clue.question), row);
  digest_ ^= digest_of_clue(clue);
  clue.until_s = 0;
}

}  // namespace starling
