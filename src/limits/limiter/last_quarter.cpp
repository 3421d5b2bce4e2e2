#include "limiter/last_quarter.hpp"

#include "limiter/estimates.hpp"

namespace starling {

void LastQuarter::on_rules(const RuleSet& rules) {
  shared_rules_.clear();
  for (const Rule& rule : rules.rules)
    if (!rule.shrinks_with.empty() && takes_estimates(rule)) shared_rules_.insert(rule.shrinks_with);
}

void LastQuarter::find_overdrafts(AppliedLimits& applied, WallTime wall, const CounterTable& counters) const {
  ClusterState cluster;  // the balance of a bucket needs only the time
  cluster.wall = wall;
  for (AppliedLimit& limit : applied.all)
    if (applies(limit))
      limit.overdraft =
          overdraft_at(usage_.balance(limit.account(), cluster, counters).used(), limit, cluster, counters);
}

void LastQuarter::on_counted(AppliedLimit& limit, const ClusterState& around, CounterTable& counters) {
  // This includes the first call that lies mostly in the quarter, or the bucket would admit one call too
  // many.
  const Hits halfway = limit.status.used - limit.status.hits / 2;
  limit.uses_last_quarter = applies(limit) && overdraft_at(halfway, limit, around, counters) > 0;
  if (limit.uses_last_quarter)
    usage_.charge(account_of(limit, around.wall), limit.status.hits, around, counters);
}

bool LastQuarter::applies(const AppliedLimit& limit) const {
  const Rule& rule = *limit.rule;
  // A strict bucket admits nothing while it is empty.
  return limit.meter.is_bucket() && !limit.has_cost && takes_estimates(rule) &&
         rule.admission != Admission::strict && shared_rules_.contains(rule.name) &&
         limit.last_quarter().is_valid();
}

Hits LastQuarter::overdraft_at(Hits used, const AppliedLimit& limit, const ClusterState& around,
                               const CounterTable& counters) const {
  const Hits taken = saturating_sub(used, limit.status.limit - limit.last_quarter().burst);
  if (taken == 0) return 0;
  return saturating_sub(taken, usage_.balance(account_of(limit, around.wall), around, counters).used());
}

Account LastQuarter::account_of(const AppliedLimit& limit, WallTime wall) const {
  const Bucket quarter = limit.last_quarter();
  return {.counter = bucket_counter(hash_, {limit.caller, limit.counter.label.rule()}, quarter.digest(),
                                    Window::at(wall, quarter.window_s())),
          .limit = quarter.burst,
          .meter = Meter(quarter)};
}

}  // namespace starling
