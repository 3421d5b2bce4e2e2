#include "limiter/clue_book.hpp"

#include <absl/hash/hash.h>

#include "base/prefetch.hpp"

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
  const std::uint32_t at = take_row(clue, source);
  if (at == GrowingIndex::none) {
    if (source != Source::copied) end_ += passes_max;
    return;
  }
  if (known != nullptr) free_row(row_of(clue.question));
  free_row(at);
  rows_[at] = clue;
  sources_[at] = source;
  if (clue.until_s > now_s_) {
    room_.take(clue.rule);
    ++needed_[{clue.until_s, clue.rule}];
  }
  index_.insert(
      hash_of_question(clue.question), at,
      [this](std::uint32_t row) { return hash_of_question(rows_[row].question); },
      [this](std::uint32_t row) { prefetch_at(&rows_[row]); });
  digest_ ^= digest_of_clue(clue);
  if (source == Source::here) own_end_ = end_;
}

const Clue* ClueBook::find(std::uint64_t question) const {
  const std::uint32_t at = row_of(question);
  return at == GrowingIndex::none ? nullptr : &rows_[at];
}

std::uint32_t ClueBook::row_of(std::uint64_t question) const {
  return index_.find(hash_of_question(question),
                     [&](std::uint32_t row) { return rows_[row].question == question; });
}

void ClueBook::on_time(std::uint64_t now_s) {
  now_s_ = std::max(now_s_, now_s);
  for (auto first = needed_.begin(); first != needed_.end() && first->first.first <= now_s_;
       first = needed_.erase(first))
    room_.give_back(first->first.second, first->second);
}

bool ClueBook::may_replace(const Clue& old, const Clue& clue, Source source) const {
  if (old.until_s > now_s_ && old.rule != clue.rule) {
    if (room_.used_by(old.rule) <= room_.reserve_of(old.rule)) return false;
    if (clue.until_s > now_s_ && room_.has_reserve(clue.rule)) return true;
  }
  // A copy displaces only clues that end earlier, and else leaves the hand where it is. Otherwise two full
  // books would copy each other without end.
  return old.until_s <= clue.until_s - (source == Source::copied ? 1 : 0);
}

std::uint32_t ClueBook::take_row(const Clue& clue, Source source) {
  if (rows_.size() < clues_max_) {
    // Only address space. Growing later would move all rows and stall a request.
    rows_.reserve(clues_max_);
    sources_.reserve(clues_max_);
    rows_.emplace_back();
    sources_.emplace_back();
  }
  for (std::size_t passes = 0; passes < passes_max; ++passes) {
    const auto at = static_cast<std::uint32_t>((end_ + passes) % clues_max_);
    if (may_replace(rows_[at], clue, source)) {
      end_ += passes + 1;
      return at;
    }
    sources_[at] = Source::copied;  // peers have been told of it
  }
  return GrowingIndex::none;
}

void ClueBook::free_row(std::uint32_t row) {
  Clue& clue = rows_[row];
  if (clue.until_s == 0) return;
  index_.erase(hash_of_question(clue.question), row);
  digest_ ^= digest_of_clue(clue);
  if (const auto needed = needed_.find({clue.until_s, clue.rule}); needed != needed_.end()) {
    room_.give_back(clue.rule);
    if (--needed->second == 0) needed_.erase(needed);
  }
  clue.until_s = 0;
}

}  // namespace starling
