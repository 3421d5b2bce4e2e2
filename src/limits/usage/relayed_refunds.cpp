#include "usage/relayed_refunds.hpp"

#include <algorithm>
#include <utility>

#include "usage/lease_marks.hpp"

namespace starling {

void RelayedRefunds::expect(const Lease& lease, Instant now) {
  const Instant until = now + std::chrono::seconds(lease.lease_s) + Refunds::charge_awaited;
  for (const LeasedBudget& budget : lease.budgets) {
    for (const LeasedLimit& limit : budget.limits) {
      if (budget.holder.lease_s == 0 || limit.charged == 0) continue;
      const auto charged = std::make_shared<Charged>(
          Charged{.account = budget.account(limit, hash_, lease.taken_at()), .hits = limit.charged});
      for (const CounterKey key : {CounterKey{}, charged->account.counter.key})
        order_.emplace_back(
            until,
            by_key_.emplace(relayed_refund_of(hash_, lease.lender, lease.number, key, {}).key, charged));
    }
  }
  forget(now);
}

void RelayedRefunds::send(const Lease& lease, CounterKey charged, Hits hits, WallTime wall,
                          CounterTable& counters, Charges& charges) {
  const CounterId id = relayed_refund_of(hash_, lease.lender, lease.number, charged, lease.window());
  if (by_key_.contains(id.key)) return take(id.key, hits);
  charges.raise(id, hits, 0, wall, counters);
  LeaseMark(hash_, lease.lender, lease.number, LeaseNews::refunded)
      .set(id.window, 0, wall, counters, charges);
}

void RelayedRefunds::take(CounterKey key, Hits hits) {
  for (auto [each, end] = by_key_.equal_range(key); each != end; ++each)
    if (Charged& charged = *each->second; charged.hits > 0)
      due_.push_back({.account = charged.account, .hits = std::min(hits, std::exchange(charged.hits, 0))});
}

void RelayedRefunds::settle(Usage& usage, const ClusterState& around, CounterTable& counters) {
  for (const Charged& refund : due_)
    usage.give_back(refund.account, refund.hits, Refunds::charge_awaited, around, counters);
  due_.clear();
  forget(around.now);
}

void RelayedRefunds::forget(Instant now) {
  while (!order_.empty() && (order_.front().first <= now || order_.size() > 2 * charges_max)) {
    by_key_.erase(order_.front().second);
    order_.pop_front();
  }
}

}  // namespace starling
