/// Finds a `ban` that the backlog of a `queue` could set off.
///
/// Waiting requests count in other limits only when they pass. After a stall, a steady caller's requests pass
/// together, and a ban would take that for a flood.
#pragma once

#include "rules/rules.hpp"

namespace starling {

/// False also for a ban under `count_statuses`, because failures are the caller's own, however late they
/// come.
inline bool bans_for_requests(const Rule& rule) {
  return !rule.ban_s.empty() && rule.count_statuses.empty();
}

/// False only if no check of their domain can match both rules.
bool can_match_one_check(const Rule& one, const Rule& other);

}  // namespace starling
