#include "usage/leases.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void Leases::restart(const Request& request, const CounterTable& counters) {
  called_.clear();
  refunds_.clear();
  costs_.clear();
  calls_.clear();
  end_ = LeaseEnd::none;
  is_busy_ = !request.lease.empty();
  if (!is_busy_) return;
  end_ = !lease_.read(request.lease, hash_) ? LeaseEnd::unknown
         : is_used_up(counters)             ? LeaseEnd::repeated
                                            : LeaseEnd::ended;
  for (const CallCost& cost : request.costs) {
    if (cost.is_refund)
      refunds_.push_back({.key = {}, .hits = cost.hits});
    else
      costs_.push_back(cost);
  }
}

std::optional<Hits> Leases::told_cost(LimitUnit unit) const {
  const auto of = [&](std::optional<LimitUnit> wanted) -> std::optional<Hits> {
    for (const CallCost& cost : costs_)
      if (cost.unit == wanted) return std::min(cost.hits, hits_per_request_max);
    return std::nullopt;
  };
  const std::optional<Hits> own = of(unit);
  return own ? own : of(std::nullopt);
}

bool Leases::is_used_up(const CounterTable& counters) const {
  const CounterRow marks = counters.find(OpenCalls::mark_of(hash_, lease_, OpenCalls::Mark::ended));
  bool marked = false;
  counters.for_each_share(marks, [&](OriginIndex, Hits hits) {
    marked = marked || (hits & OpenCalls::bit_of(lease_.number)) != 0;
  });
  return marked;
}

std::size_t Leases::note(const Called& called) {
  is_busy_ = true;
  const auto known = std::find_if(called_.begin(), called_.end(), [&](const Called& each) {
    return each.budget.caller == called.budget.caller;
  });
  if (known == called_.end() && called_.size() < called_max) {
    called_.push_back(called);
    return called_.size() - 1;
  }
  if (known == called_.end()) return 0;
  known->asks = known->asks || called.asks;
  if (called.cost) known->cost = std::max(known->cost.value_or(0), *called.cost);
  return static_cast<std::size_t>(known - called_.begin());
}

const Calls::Expected& Leases::expected(std::size_t called, WallTime wall,
                                        const CounterTable& counters) const {
  Called& caller = called_[called];
  if (!caller.expected)
    caller.expected = calls_.expected(caller.budget, caller.rule->expected_cost, wall, counters);
  return *caller.expected;
}

std::string_view Leases::lend(std::vector<OpenCalls::Taken> taken, Instant now, WallTime wall) {
  lent_.lender = self_;
  lent_.number = open_.next_number();
  lent_.taken_s = ms_since_epoch(wall) / 1000;
  lent_.lease_s = 1;
  lent_.budgets.clear();
  for (const Called& called : called_) {
    if (!called.asks) continue;
    lent_.lease_s = std::max(lent_.lease_s, called.rule->lease_s);
    if (called.rule->expected_cost > 0 && lent_.budgets.size() < Lease::budgets_max)
      lent_.budgets.push_back(called.budget);
  }
  lent_.has_slots = std::any_of(taken.begin(), taken.end(), [](const auto& each) { return each.is_slot; });
  open_.begin(lent_.number, {.taken_s = lent_.taken_s, .lease_s = lent_.lease_s, .taken = std::move(taken)},
              now);
  ++totals_.begun;
  lent_.write(hash_, text_);
  return text_;
}

void Leases::mark(const Lease& lease, OpenCalls::Mark mark, WallTime wall, CounterTable& counters) {
  const CounterId id = OpenCalls::mark_of(hash_, lease, mark);
  const Hits bit = OpenCalls::bit_of(lease.number);
  if ((counters.own_hits(counters.find(id)) & bit) != 0) return;
  // Other calls may wait for the end of this one at its lender. And a gateway that gets no answer soon tells
  // another node, which must not count the cost again.
  const bool at_once = (lease.has_slots && lease.lender != self_) || !lease.budgets.empty();
  calls_.raise(id, bit, at_once ? 0 : hits_max, wall, counters);
}

}  // namespace starling
