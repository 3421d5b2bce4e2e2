/// Counts a caller for which the counter table has no room.
///
/// Its hits go to the overflow (`counter/overflow_counts.hpp`), which keeps the callers with the most
/// requests. Only this node knows such counts.
#pragma once

#include "usage/applied_limits.hpp"
#include "usage/usage.hpp"

namespace starling {

/// For hits that the table has refused.
inline void count_in_overflow(AppliedLimit& limit, Hits hits, Usage& usage, const CounterTable& counters) {
  if (limit.status.kind() == LimitKind::at_once) {  // `Lender` counts the calls that pass
    if (hits == 0) usage.overflow().add(limit.counter, 0);
    return;
  }

  // The lease will say that nothing is charged, so the whole cost will be counted.
  if (limit.begins_call && limit.status.unit != LimitUnit::requests) hits = 0;
  usage.overflow().add(usage.overflow_id(limit.counter, counters), hits);
  limit.status.used += hits;
}

/// For a request that counts no hits. A heavy caller keeps its place by its requests, also by denied ones.
inline void keep_place_in_overflow(AppliedLimit& limit, Usage& usage, const CounterTable& counters) {
  if (usage.overflow().empty()) return;
  const bool has_place = limit.meter.is_bucket() ? usage.overflow().hits(limit.counter) > 0
                                                 : limit.row == no_counter_row && limit.status.used > 0;
  if (has_place) count_in_overflow(limit, 0, usage, counters);
}

}  // namespace starling
