#include "gossip/hint_table.hpp"

#include <algorithm>
#include <utility>

#include "gossip/flush_rule.hpp"

namespace starling {

void HintTable::add(OriginId sender, const wire::Hint& hint, std::uint32_t nodes_count, Instant now,
                    std::vector<Alarm>& alarms) {
  // Hints that are written while alarmed hits are on their way still say that these remain.
  constexpr Duration alarmed_kept = std::chrono::milliseconds(20);
  constexpr Duration wait_max = std::chrono::minutes(1);
  const Duration wait = std::chrono::microseconds(hint.wait_us);
  if (size_ >= hints_max || wait > wait_max || !std::in_range<std::uint16_t>(hint.hits)) {
    alarms.push_back({.to = sender, .row = hint.row});
    return;
  }
  std::vector<Kept>& all = by_counter_[hint.counter];
  size_ -= std::erase_if(all, [&](const Kept& kept) { return kept.sender == sender || kept.until < now; });
  all.push_back({.sender = sender,
                 .until = now + wait,
                 .row = hint.row,
                 .hits = static_cast<std::uint16_t>(hint.hits)});
  ++size_;
  std::uint32_t sum = 0;
  for (const Kept& kept : all) sum += kept.hits;
  if (!is_alarming(sum, hint.remaining, nodes_count)) return;
  for (Kept& kept : all) {
    if (std::exchange(kept.is_alarmed, true)) continue;
    alarms.push_back({.to = kept.sender, .row = kept.row});
    kept.until = std::min(kept.until, now + alarmed_kept);
  }
}

void HintTable::on_published(OriginId sender, std::uint64_t counter) {
  if (const auto found = by_counter_.find(counter); found != by_counter_.end())
    size_ -= std::erase_if(found->second,
                           [&](const Kept& kept) { return kept.sender == sender && !kept.is_alarmed; });
}

void HintTable::expire(Instant now) {
  for (auto next = by_counter_.begin(); next != by_counter_.end();) {
    const auto at = next++;
    size_ -= std::erase_if(at->second, [&](const Kept& kept) { return kept.until < now; });
    if (at->second.empty()) by_counter_.erase(at);
  }
}

}  // namespace starling
