#include "strict/arrival_room.hpp"

#include "usage/token_bucket.hpp"

namespace starling {

ArrivalRoom::ArrivalRoom(const Needs& needs, const Usage& usage, const CounterTable& counters,
                         const ClusterState& around)
    : arrived_at_(around.wall) {
  for (const Want& need : needs) {
    const Account& account = need.account;
    if (!account.meter.reads_previous() && account.kind != LimitKind::at_once) continue;

    const Hits used = usage.balance(account, around, counters).counted();
    const Hits left_for_others = saturating_sub(account.limit, used + need.hits);
    bounds_.push_back(
        {.counter = account.counter, .hits_max = counters.value(account.counter) + left_for_others});
  }
}

AppliedLimit* ArrivalRoom::find_taken(AppliedLimits& applied, const CounterTable& counters) const {
  for (const Bound& bound : bounds_) {
    CounterId next = bound.counter;
    ++next.window.id.value;
    const Hits later_hits = counters.value(next);
    if (counters.value(bound.counter) + later_hits <= bound.hits_max) continue;

    for (AppliedLimit& limit : applied.all) {
      if (limit.counter.key != bound.counter.key || limit.veto != Denial::unproved) continue;

      // An alternative of `quota_mode` does not deny alone.
      if (!limit.rule->quota_mode && !fits_bucket_on_arrival(limit, later_hits, counters)) return &limit;
    }
  }
  return nullptr;
}

/// A hit whose packet was lost can become known when the bucket has long been refilled. It has taken no room,
/// and a denial for it could ban an honest caller. So today's counts are judged as of the request's arrival.
bool ArrivalRoom::fits_bucket_on_arrival(const AppliedLimit& limit, Hits later_hits,
                                         const CounterTable& counters) const {
  if (!limit.meter.is_bucket()) return false;

  const TokenBucket bucket(limit.meter.bucket(), limit.counter, arrived_at_, counters);
  return bucket.balance().current + later_hits + limit.status.hits <= limit.judged.budget;
}

}  // namespace starling
