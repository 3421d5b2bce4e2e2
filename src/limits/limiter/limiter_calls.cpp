// The steps of a call: a request that passes begins it, and its lease or a report ends it.
#include <algorithm>
#include <chrono>
#include <utility>

#include "limiter/limiter.hpp"

namespace starling {

void Limiter::finish_calls(CountedDecision& decision, const ClusterState& around, CounterTable& counters) {
  decision.lease_end = leases_.end();
  if (decision.lease_end == LeaseEnd::repeated) ++leases_.totals().repeated;
  if (decision.lease_end == LeaseEnd::unknown) ++leases_.totals().unknown;
  if (decision.lease_end == LeaseEnd::ended) return end_call(around, counters);
  for (const Leases::Called& called : leases_.called())
    if (called.cost && called.rule->expected_cost > 0)
      leases_.calls().close(called.budget, called.cost, {}, around.wall, counters);
  const auto& all = leases_.called();
  const bool asks = std::any_of(all.begin(), all.end(), [](const auto& called) { return called.asks; });
  if (decision.allowed && asks) begin_call(decision, around, counters);
}

void Limiter::begin_call(CountedDecision& decision, const ClusterState& around, CounterTable& counters) {
  std::vector<OpenCalls::Taken> taken;
  for (std::size_t i = 0; i < limits_count_; ++i) {
    const LimitStatus& status = limits_[i];
    if (status.unlimited) continue;
    if (status.hits > 0 && status.counted)
      taken.push_back(
          {.counter = ids_[i], .hits = status.hits, .limit = status.limit, .is_slot = status.window_s == 0});
    if (ruled_by_[i]->expected_cost == 0 || status.window_s == 0) continue;
    Leases::Called& called = leases_.called()[called_by_[i]];
    called.remaining = std::min(called.remaining, status.remaining);
  }
  for (const Leases::Called& called : leases_.called())
    if (called.asks && called.expected)
      leases_.calls().open(called.budget, *called.expected, called.remaining, around.wall, counters);
  decision.lease = leases_.lend(std::move(taken), around.now, around.wall);
}

void Limiter::end_call(const ClusterState& around, CounterTable& counters) {
  const Lease& lease = leases_.lease();
  const WallTime began{std::chrono::seconds(lease.taken_s)};
  ++leases_.totals().ended;
  for (const LeasedBudget& budget : lease.budgets) {
    std::optional<Hits> cost;
    for (const Leases::Called& called : leases_.called())
      if (called.budget.caller == budget.caller) cost = called.cost;
    if (const auto told = cost ? std::nullopt : leases_.told_cost(budget.unit)) {
      cost = told;
      if (!leases_.calls().charge(budget, *told, around.wall, counters)) ++leases_.totals().uncounted;
    }
    leases_.calls().close(budget, cost, began, around.wall, counters);
  }
  if (lease.lender == leases_.self()) {
    release(leases_.open().end(lease.number), leases_.refunds(), around, counters);
  } else if (!leases_.refunds().empty()) {
    for (const Leases::Refund& refund : leases_.refunds())
      leases_.calls().raise(OpenCalls::refund_of(hash_, lease, refund.key), refund.hits, 0, around.wall,
                            counters);
    leases_.mark(lease, OpenCalls::Mark::refunded, around.wall, counters);
  }
  leases_.mark(lease, OpenCalls::Mark::ended, around.wall, counters);
}

void Limiter::release(const OpenCalls::Call& call, std::span<const Leases::Refund> refunds,
                      const ClusterState& around, CounterTable& counters) {
  for (const OpenCalls::Taken& taken : call.taken) {
    if (taken.is_slot) {
      leases_.calls().end(taken.counter, taken.limit, around, counters);
      continue;
    }
    for (const Leases::Refund& refund : refunds)
      if (refund.key == taken.counter.key || refund.key == CounterKey{})
        give_back(taken, refund.hits, around, counters);
  }
}

void Limiter::give_back(const OpenCalls::Taken& charged, Hits hits, const ClusterState& around,
                        CounterTable& counters) {
  if (charges_count_ + 2 > charges_.size()) return;
  const Hits used = saturating_sub(counters.value(charged.counter), refunds_.of(charged.counter, counters));
  book_refund(charged.counter, std::min(hits, charged.hits), saturating_sub(charged.limit, used), 0, around,
              counters);
}

/// Gives back what another node has told since the call ended there. Its counts may arrive in any order.
void Limiter::settle(Leases::Awaited& awaited, const ClusterState& around, CounterTable& counters) {
  // Two nodes may have been told the same. So it is not their sum that counts.
  const auto told = [&](CounterKey key) {
    Hits most = 0;
    counters.for_each_share(counters.find(OpenCalls::refund_of(hash_, awaited.lease, key)),
                            [&](OriginIndex, Hits hits) { most = std::max(most, hits); });
    return most;
  };
  std::erase_if(awaited.charged, [&](const OpenCalls::Taken& taken) {
    const bool has_room = charges_count_ + 2 <= charges_.size();  // else it waits for the next time
    const Hits hits = taken.is_slot || !has_room ? 0 : std::max(told(taken.counter.key), told(CounterKey{}));
    if (hits > 0) give_back(taken, hits, around, counters);
    return taken.is_slot || hits > 0;
  });
}

std::span<const Charge> Limiter::settle_calls(const ClusterState& around, CounterTable& counters) {
  charges_count_ = 0;
  leases_.calls().clear();
  std::vector<Leases::Awaited>& awaited = leases_.awaited();
  for (const OpenCalls::Returned& returned : leases_.open().take_returned()) {
    OpenCalls::Call call = leases_.open().end(returned.number);
    if (call.taken.empty()) continue;
    release(call, {}, around, counters);
    if (returned.gives_back && awaited.size() < Leases::awaited_max)
      awaited.push_back({.lease = {.lender = leases_.self(),
                                   .number = returned.number,
                                   .taken_s = call.taken_s,
                                   .lease_s = call.lease_s,
                                   .budgets = {}},
                         .charged = std::move(call.taken),
                         .until = around.now + Leases::refund_awaited});
  }
  while (const auto overdue = leases_.open().next_overdue(around.now)) {
    release(leases_.open().end(*overdue), {}, around, counters);
    ++leases_.totals().expired;
  }
  for (Leases::Awaited& each : awaited) settle(each, around, counters);
  std::erase_if(
      awaited, [&](const Leases::Awaited& each) { return each.charged.empty() || each.until <= around.now; });
  return {charges_.data(), charges_count_};
}

}  // namespace starling
