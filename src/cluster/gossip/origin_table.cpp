#include "gossip/origin_table.hpp"

#include <utility>

#include "base/check.hpp"

namespace starling {

void Claims::add(Version from, Version to) {
  auto at = std::lower_bound(ranges_.begin(), ranges_.end(), from,
                             [](const Range& range, Version version) { return range.to < version; });
  // The ranges from here on may touch the new one; those that do are merged into it.
  auto last = at;
  while (last != ranges_.end() && last->from <= to) {
    from = std::min(from, last->from);
    to = std::max(to, last->to);
    ++last;
  }
  at = ranges_.erase(at, last);
  ranges_.insert(at, Range{from, to});
  if (ranges_.size() > ranges_max) ranges_.pop_back();
}

Version Claims::advance(Version watermark) {
  auto last = ranges_.begin();
  for (; last != ranges_.end() && last->from <= watermark; ++last) watermark = std::max(watermark, last->to);
  ranges_.erase(ranges_.begin(), last);
  return watermark;
}

bool Differences::worth_asking(std::uint64_t theirs, std::uint64_t ours) const {
  const auto asked = std::ranges::find(asked_, theirs, &Asked::theirs);
  return asked == asked_.end() ||
         (asked->whole_answers < whole_answers_max && (asked->answers < answers_max || asked->ours != ours));
}

Version Differences::reached(std::uint64_t theirs) const {
  const auto asked = std::ranges::find(asked_, theirs, &Asked::theirs);
  return asked == asked_.end() ? Version{} : asked->reached;
}

void Differences::on_answer(std::uint64_t theirs, std::uint64_t ours, Version expected, Version from,
                            Version to) {
  auto asked = std::ranges::find(asked_, theirs, &Asked::theirs);
  if (asked == asked_.end()) {
    if (asked_.size() < remembered_max) {
      asked = asked_.insert(asked_.end(), Asked{});
    } else {
      asked = asked_.begin() + static_cast<std::ptrdiff_t>(oldest_);
      oldest_ = (oldest_ + 1) % remembered_max;
    }
    *asked = Asked{.theirs = theirs, .ours = ours};
  }
  if (std::exchange(asked->ours, ours) != ours) asked->answers = 0;
  if (asked->received.size() == 0) asked->received.add(Version{}, expected);
  if (to > from) {
    asked->received.add(from, to);
    asked->reached = std::max(asked->reached, to);
  } else {
    ++asked->answers;
    if (asked->received.advance(Version{}) >= from) ++asked->whole_answers;
    asked->received.clear();
    asked->reached = Version{};
  }
}

OriginTable::OriginTable(OriginId self) {
  rows_.push_back(Origin{.id = self});
  index_.emplace(self, own_origin.value);
  ++changes_count_;
}

void Refusals::add(const wire::DeltaEntry& refused) {
  newer_.lowest = std::min(newer_.lowest, refused.version);
  const auto end_s = [](const wire::DeltaEntry& entry) {
    const std::uint64_t lengths =
        saturating_add(entry.window_id.value, 2);  // kept for one more window length after its end
    return entry.window_s != 0 && lengths > hits_max / entry.window_s ? hits_max : lengths * entry.window_s;
  };
  if (newer_.ends_last.window_s == 0 || end_s(refused) > end_s(newer_.ends_last)) newer_.ends_last = refused;
}

bool Refetch::begins(Instant now) {
  if (now < next_at_ || !is_wanted_) return false;
  if (now >= next_at_ + pause_max) pause_ = {};
  is_wanted_ = false;
  pause_ = std::clamp(2 * pause_, pause_min, pause_max);
  next_at_ = now + pause_;
  return true;
}

void Origin::reopen_refused() {
  if (refused.empty()) return;
  watermark = whole();
  refused = {};
  beyond.clear();
  differences = {};
}

Result<OriginIndex> OriginTable::intern(OriginId id) {
  STARLING_CHECK(id != OriginId{});
  const auto found = index_.find(id);
  if (found != index_.end()) return OriginIndex{found->second};
  if (index_.size() >= origins_max) return fail(ErrorCode::table_full);
  std::uint32_t row = static_cast<std::uint32_t>(rows_.size());
  if (free_.empty()) {
    rows_.emplace_back();
  } else {
    row = free_.back();
    free_.pop_back();
  }
  rows_[row] = Origin{.id = id};
  index_.emplace(id, row);
  ++changes_count_;
  return OriginIndex{row};
}

std::optional<OriginIndex> OriginTable::index_of(OriginId id) const {
  const auto found = index_.find(id);
  return found == index_.end() ? std::nullopt : std::optional(OriginIndex{found->second});
}

Origin* OriginTable::find(OriginId id) {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : &rows_[found->second];
}

const Origin* OriginTable::find(OriginId id) const {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : &rows_[found->second];
}

void OriginTable::note_held(OriginIndex index) {
  Origin& row = rows_[index.value];
  const bool is_held = index != own_origin && !row.log.empty();
  if (is_held == row.is_held) return;
  row.is_held = is_held;
  is_held ? ++held_count_ : --held_count_;
}

void OriginTable::erase(OriginIndex index) {
  Origin& row = rows_[index.value];
  STARLING_CHECK(index != own_origin && row.log.empty() && !row.is_held);
  index_.erase(row.id);
  ++changes_count_;
  row = Origin{};
  free_.push_back(index.value);
}

}  // namespace starling
