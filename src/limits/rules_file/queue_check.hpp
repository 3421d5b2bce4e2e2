/// Finds rules that do not work beside a `queue`.
///
/// Waiting requests count in other limits only when they pass. After a stall, a steady caller's requests pass
/// together, and a `ban` would take that for a flood.
///
/// A request holds up the bar of only one queue. So it gets its turn in two only if one of them lies within
/// the other. Otherwise the queues *cross*.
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

/// True if a request may need both queues, and neither lies within the other.
bool queues_cross(const Rule& one, const Rule& other);

}  // namespace starling
