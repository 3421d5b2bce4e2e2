// The part of Engine that lists what the callers of calendar limits have used.
#include <algorithm>

#include "engine/engine.hpp"

namespace starling {

bool Engine::is_in_sync(Instant now) const {
  // Counts on their way are normal. After this time repair has had its turn, too.
  constexpr Duration behind_max = std::chrono::seconds(2);
  if (state_ != EngineState::ready || membership_.sharing_count() > membership_.nodes_count() ||
      !gossip_.has_join_targets())
    return false;
  return std::none_of(membership_.peers().begin(), membership_.peers().end(), [&](const auto& item) {
    return item.second.live() && gossip_.lag(item.second, now).behind > behind_max;
  });
}

tl::expected<UsagePage, UsageRefusal> Engine::usage(const UsageQuery& query, Instant now, WallTime wall) {
  roster_writer_.note_losses(wall);
  auto page = usage_list_.page(query, wall);
  if (!page) return page;
  page->node = options_.node_name;
  if (counters_.full() || gossip_.waits_for_room()) page->gaps.insert(UsageGap::table_full);
  if (!is_in_sync(now)) page->gaps.insert(UsageGap::not_in_sync);
  return page;
}

}  // namespace starling
