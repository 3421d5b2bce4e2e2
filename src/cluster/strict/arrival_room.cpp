#include "strict/arrival_room.hpp"

namespace starling {

ArrivalRoom::ArrivalRoom(const Needs& needs, const Usage& usage, const CounterTable& counters,
                         const ClusterState& around) {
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
    if (counters.value(bound.counter) + counters.value(next) <= bound.hits_max) continue;

    // An alternative of `quota_mode` does not deny alone.
    for (AppliedLimit& limit : applied.all)
      if (limit.counter.key == bound.counter.key && limit.veto == Denial::unproved && !limit.rule->quota_mode)
        return &limit;
  }
  return nullptr;
}

}  // namespace starling
