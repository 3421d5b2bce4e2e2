#include "usage/calls.hpp"

#include <algorithm>
#include <chrono>

#include "rules/limit_window.hpp"

namespace starling {
namespace {

/// A time in the window. The end of a call belongs to the window of its beginning, which this node has
/// accepted even if its clock has been set back since.
WallTime time_in(const Window& window) {
  return WallTime{std::chrono::milliseconds(window.id.value * window.length_ms())};
}

/// How many more calls of this cost fit.
Hits calls_in(Hits remaining, Hits mean) {
  return remaining / std::max<Hits>(mean, 1);
}

/// The same for a call that has ended. Other nodes must not know its end before its cost, or they would have
/// too much left for a moment. With this number, gossip sends both at the same time (`flush_rule.hpp`).
Hits ended_calls_in(Hits remaining, Hits cost) {
  return remaining == hits_max ? hits_max : 2 * remaining / (cost + 1);
}

}  // namespace

Hits Calls::running(const CounterId& begun, const ClusterState& around, const CounterTable& counters) {
  Hits sum = 0;
  for (const CounterId& id : {begun, begun.previous()}) {
    const CounterRow row = counters.find(id);
    if (row == no_counter_row) continue;
    const CounterRow ended = counters.find(ended_of(id));
    counters.for_each_share(row, [&](OriginIndex origin, Hits hits) {
      if (around.is_live(origin)) sum += saturating_sub(hits, counters.hits_by(ended, origin));
    });
  }
  return sum;
}

void Calls::end(const CounterId& begun, Hits limit, const ClusterState& around, CounterTable& counters) {
  const CounterId current{.key = begun.key, .window = Window::at(around.wall, begun.window.length_s)};
  const Hits remaining = saturating_sub(limit, running(current, around, counters));
  raise(ended_of(begun), 1, remaining, time_in(begun.window), counters);
}

Hits Calls::recent(std::uint64_t caller, CallCount what, std::uint32_t length_s, WallTime wall,
                   const CounterTable& counters) const {
  const CounterId id = of(caller, what, Window::at(wall, length_s));
  return counters.value(id) + counters.value(id.previous());
}

double Calls::mean_cost(std::uint64_t caller, double otherwise, double weight, WallTime wall,
                        const CounterTable& counters) const {
  const auto known = [&](CallCount what) {
    return static_cast<double>(recent(caller, what, cost_window_s, wall, counters));
  };
  return (weight * otherwise + known(CallCount::cost)) / (weight + known(CallCount::known_costs));
}

Calls::Expected Calls::expected(const LeasedBudget& budget, Hits first, WallTime wall,
                                const CounterTable& counters) const {
  const double of_rule = mean_cost(budget.rule, static_cast<double>(first), weight_of_file, wall, counters);
  const double mean = mean_cost(budget.caller, of_rule, weight_of_rule, wall, counters);
  const std::uint32_t length_s = call_window_s(budget.lease_s);
  const Hits opened = recent(budget.caller, CallCount::opened, length_s, wall, counters);
  const Hits closed = recent(budget.caller, CallCount::closed, length_s, wall, counters);
  return {.mean = std::max<Hits>(static_cast<Hits>(mean), 1), .running = saturating_sub(opened, closed)};
}

void Calls::open(const LeasedBudget& budget, const Expected& expected, Hits remaining, WallTime wall,
                 CounterTable& counters) {
  const Window window = Window::at(wall, call_window_s(budget.lease_s));
  raise(of(budget.caller, CallCount::opened, window), 1, calls_in(remaining, expected.mean), wall, counters);
}

void Calls::close(const LeasedBudget& budget, std::optional<Hits> cost, std::optional<WallTime> began,
                  WallTime wall, CounterTable& counters) {
  Window window = Window::at(began.value_or(wall), call_window_s(budget.lease_s));
  if (!began && window.id.value > 0) {
    // Without a lease, the oldest call has ended.
    const Window before = {.length_s = window.length_s, .id = WindowId{window.id.value - 1}};
    if (counters.value(of(budget.caller, CallCount::opened, before)) >
        counters.value(of(budget.caller, CallCount::closed, before)))
      window = before;
  }
  Hits remaining = hits_max;
  for (const LeasedLimit& limit : budget.limits()) {
    const CounterId charged = limit_counter(hash_, budget.caller, limit.window_s, limit.began_s, wall);
    remaining = std::min(remaining, saturating_sub(limit.requests, counters.value(charged)));
  }
  raise(of(budget.caller, CallCount::closed, window), 1, ended_calls_in(remaining, cost.value_or(0)),
        began ? time_in(window) : wall, counters);
  if (!cost) return;
  const Window long_window = Window::at(wall, cost_window_s);
  for (const std::uint64_t state : {budget.rule, budget.caller}) {
    raise(of(state, CallCount::known_costs, long_window), 1, hits_max, wall, counters);
    raise(of(state, CallCount::cost, long_window), *cost, hits_max, wall, counters);
    if (budget.caller == budget.rule) break;  // the rule does not distinguish callers
  }
}

bool Calls::charge(const LeasedBudget& budget, Hits cost, WallTime wall, CounterTable& counters) {
  bool counted = true;
  for (const LeasedLimit& limit : budget.limits()) {
    const CounterId id = limit_counter(hash_, budget.caller, limit.window_s, limit.began_s, wall);
    const Hits before = counters.value(id);
    // What is above the limit already changes no decision, and a packet for each report would be a flood.
    const Hits remaining =
        before >= limit.requests ? hits_max : saturating_sub(limit.requests, saturating_add(before, cost));
    Charge* const charge = raise(id, cost, remaining, wall, counters);
    if (charge != nullptr) charge->wait_max = {};  // with a sliding window the hits count beyond its end
    counted = counted && charge != nullptr;
  }
  return counted;
}

Charge* Calls::raise(const CounterId& id, Hits hits, Hits remaining, WallTime wall, CounterTable& counters) {
  const auto row = counters.add_own(id, hits, wall);
  if (!row) return nullptr;
  return &charges_.emplace_back(Charge{.counter = *row,
                                       .limit = saturating_add(counters.value(*row), remaining),
                                       .wait_max = std::chrono::milliseconds(id.window.remaining_ms(wall))});
}

}  // namespace starling
