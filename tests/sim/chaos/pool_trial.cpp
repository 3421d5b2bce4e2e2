#include "chaos/pool_trial.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration watch_interval = milliseconds(50);
constexpr Duration second_shift = seconds(40);
/// Time for the last reports and their repetitions.
constexpr Duration closing = seconds(2);
constexpr Duration stall_max = seconds(20);
constexpr Duration down_max = seconds(5);

}  // namespace

PoolTrial::PoolTrial(Simulation& simulation, const Pool& pool, Random& random, Scene scene, Tell tell)
    : simulation_(simulation),
      random_(random),
      tell_(std::move(tell)),
      excuses_(simulation, pool, scene),
      gateways_(simulation, pool, random,
                {.is_listed = [this](NodeIndex node) { return !excuses_.is_foreign(node); },
                 .on_answer = std::bind_front(&PoolTrial::on_answer, this)}),
      slots_(simulation, pool, gateways_.calls(), excuses_),
      queue_(simulation, pool, gateways_.calls(), excuses_),
      costs_(simulation, pool, gateways_.calls(), excuses_) {}

void PoolTrial::begin_first_shift(const std::vector<PlannedFault>& faults, Duration faults_length,
                                  Duration calm_length) {
  for (const PlannedFault& plan : faults) excuses_.on_planned(plan);
  gateways_.open();
  plan_mishaps(faults_length);
  simulation_.at(simulation_.now() + faults_length + calm_length - closing, [this] { gateways_.close(); });
  watch();
}

void PoolTrial::run_second_shift() {
  tell_("the gateways begin their second shift");
  excuses_.on_healed();
  gateways_.open();
  plan_mishaps(second_shift);

  // With a broken address, a node that restarts can stay missing (protocol/README.md, "Strict limits").
  if (!simulation_.is_dual_stack() && random_.chance(0.85))
    simulation_.at(simulation_.now() + upto(second_shift - down_max), [this] { restart_a_holder(); });
  simulation_.run_until(simulation_.now() + second_shift);

  gateways_.close();
  simulation_.run_until(simulation_.now() + SlotChecks::freed_within);
  if (!simulation_.failure().empty()) return;
  slots_.check_rest();
  costs_.check();
  tell_chances();
}

/// All of them are over within `length`.
void PoolTrial::plan_mishaps(Duration length) {
  for (std::uint64_t left = 1 + random_.below(4); left > 0; --left) {
    const Duration stall = upto(std::min(stall_max, length));
    simulation_.at(simulation_.now() + upto(length - stall), [this, stall, is_lost = random_.chance(0.5)] {
      tell_(is_lost ? gateways_.lose_one() : gateways_.stall_one(stall));
    });
  }
}

/// The node that holds the most slots stops, and soon starts again.
void PoolTrial::restart_a_holder() {
  std::vector<int> held(simulation_.nodes_count());
  for (const PoolCall& call : gateways_.calls())
    if (call.state == PoolCall::State::running) ++held[call.renewals.back().node];
  const NodeIndex node = std::ranges::max_element(held) - held.begin();

  restart_ = random_.chance(0.3) ? crash_of(node) : leave_of(node);
  tell_(restart_->begin(simulation_));
  simulation_.at(simulation_.now() + upto(down_max), [this, node] {
    restart_->end(simulation_);
    tell_(fmt::format("node {} starts again", node));
  });
}

void PoolTrial::on_answer(const PoolCall& call, const Contact& answer, const CountedDecision& decision) {
  if (decision.allowed) {
    excuses_.look();
    slots_.on_begin(call, answer, decision);
  }
  queue_.on_answer(call, answer, decision);
}

void PoolTrial::watch() {
  excuses_.look();
  slots_.check_held();
  queue_.check_waiting(slots_.held_most());
  simulation_.at(simulation_.now() + watch_interval, [this] { watch(); });
}

void PoolTrial::tell_chances() {
  const SlotChecks::Chances& slots = slots_.chances();
  const QueueChecks::Chances& queue = queue_.chances();
  const CostChecks::Chances& costs = costs_.chances();
  tell_(fmt::format(
      "the pool had {} requests; chances to fail: slots {}, counted {}, lapse {}, order {}, head start {}, "
      "idle {}, queue {}, costs {}, repeated {}, moved {}",
      gateways_.calls().size(), slots.last_slots, slots.counted, slots.lapses, queue.orders,
      queue.head_starts, queue.idle_slots, queue.ends, costs.costs, costs.repeated, costs.moved));
}

Duration PoolTrial::upto(Duration most) {
  return Duration(static_cast<std::int64_t>(random_.below(most.count())));
}

}  // namespace starling::sim
