#include "sim/call_experiment.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "sim/simulation.hpp"
#include "sim/summary.hpp"

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::string_view caller = "p";
constexpr double leaving_share = 0.001;
constexpr Duration killed_every = seconds(90);
constexpr Duration down_for = seconds(1);
constexpr int steps_of_progress = 1000;

// The distribution of costs: a prompt of constant length, and an answer whose length is lognormal and
// bounded, as for a language model. Its mean is 1.
constexpr double prompt_cost = 0.202;
constexpr double answer_cost_max = 2.755;
constexpr double answer_log_mean = -0.554;
constexpr double answer_log_deviation = 0.9;

Hits highest_cost(const CallOptions& options) {
  return static_cast<Hits>((prompt_cost + answer_cost_max) * static_cast<double>(options.cost));
}

double normal(Random& random) {
  return std::sqrt(-2 * std::log(1 - random.unit())) * std::cos(2 * 3.14159265358979 * random.unit());
}

}  // namespace

CallExperiment::CallExperiment(const CallOptions& options) : options_(options), random_(options.seed) {
  SimulationOptions simulation;
  simulation.seed = random_.next();
  simulation.nodes = options_.nodes;
  simulation.link = options_.link;
  simulation.check_every_step = false;
  Rule& rule = simulation.rules.rules[0];
  rule.limits = {options_.limit};
  rule.at_once = options_.at_once;
  rule.lease_s = options_.lease_s;
  if (options_.charging == Charging::hold)
    rule.expected_cost = options_.expected_cost == 0 ? options_.cost : options_.expected_cost;
  simulation.engine.counters_max = 10'000;
  simulation.engine.components_max = 100'000;
  simulation_ = std::make_unique<Simulation>(std::move(simulation));
}

CallExperiment::~CallExperiment() = default;

Hits CallExperiment::draw_cost() {
  const double answer = std::exp(answer_log_mean + answer_log_deviation * normal(random_));
  const double cost = prompt_cost + std::min(answer_cost_max, answer);
  return std::max<Hits>(static_cast<Hits>(cost * static_cast<double>(options_.cost)), 1);
}

Duration CallExperiment::draw_length() {
  const double part = std::max(0.04, 1 + 0.375 * normal(random_));
  return Duration(static_cast<std::int64_t>(part * static_cast<double>(options_.length.count())));
}

NodeIndex CallExperiment::any_node() {
  for (;;)
    if (const NodeIndex node = random_.below(options_.nodes); is_ready(node)) return node;
}

bool CallExperiment::is_ready(NodeIndex node) {
  return simulation_->is_up(node) && simulation_->engine(node).state() == EngineState::ready;
}

void CallExperiment::settle() {
  simulation_->start_all();
  simulation_->run_until(simulation_->now() + seconds(3));
  // The first window begins when its clock says so: all clocks are set forward to just before.
  const auto left = milliseconds(
      Window::at(simulation_->wall(0), options_.limit.window_s).remaining_ms(simulation_->wall(0)));
  const auto wait = std::min(left, milliseconds(1000));
  for (NodeIndex node = 0; node < options_.nodes; ++node) simulation_->set_clock_skew(node, left - wait);
  first_ = simulation_->now() + wait;
}

void CallExperiment::count_running(std::int64_t change) {
  const Instant now = simulation_->now();
  const auto before = static_cast<double>(calls_.size()) - static_cast<double>(change);
  running_ns_ += before * static_cast<double>((now - std::exchange(counted_at_, now)).count());
  result_.running_most = std::max<std::uint64_t>(result_.running_most, calls_.size());
}

void CallExperiment::offer(const Arrivals::Arrival& arrival) {
  // The gateway of a dead node is down, too, and one that is not ready gets no requests.
  if (!is_ready(arrival.node)) return;
  ++result_.offered;
  const Hits reserved = options_.charging == Charging::reserve ? highest_cost(options_) : 0;
  simulation_->offer_call(
      arrival.node, "principal", caller, reserved,
      [this, node = arrival.node](Simulation::Begun begun) { begin(node, std::move(begun.lease)); });
}

void CallExperiment::begin(NodeIndex node, std::string lease) {
  ++result_.permitted;
  if (options_.faults && random_.chance(leaving_share)) return;
  const std::uint64_t number = next_call_++;
  calls_.emplace(number, Call{.node = node, .lease = std::move(lease), .cost = draw_cost()});
  count_running(1);
  simulation_->at(simulation_->now() + draw_length(), [this, number] { end(number); });
}

void CallExperiment::end(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;  // it died with its gateway
  const Call call = std::move(found->second);
  calls_.erase(found);
  count_running(-1);
  const auto window =
      static_cast<std::size_t>((simulation_->now() - first_) / seconds(options_.limit.window_s));
  if (window >= spent_.size()) spent_.resize(window + 1);
  spent_[window] += static_cast<double>(call.cost);
  const NodeIndex node = any_node();
  if (options_.charging == Charging::later) (void)simulation_->report(node, caller, call.cost);
  const bool reserves = options_.charging == Charging::reserve;
  const CallCost cost{.hits = reserves ? saturating_sub(highest_cost(options_), call.cost) : call.cost,
                      .is_refund = reserves};
  simulation_->end_call(node, call.lease, cost);
}

void CallExperiment::kill_one() {
  const NodeIndex node = any_node();
  const std::size_t before = calls_.size();
  std::erase_if(calls_, [&](const auto& item) { return item.second.node == node; });
  count_running(static_cast<std::int64_t>(calls_.size()) - static_cast<std::int64_t>(before));
  simulation_->kill(node);
  simulation_->at(simulation_->now() + down_for, [this, node] { simulation_->start(node); });
}

CallResult CallExperiment::run(const std::function<void(double)>& on_progress) {
  settle();
  const Duration window = seconds(options_.limit.window_s);
  const Instant last = first_ + window * (options_.windows + 1);
  counted_at_ = first_;
  const double calls_per_window =
      options_.load * static_cast<double>(options_.limit.requests) / static_cast<double>(options_.cost);
  Arrivals arrivals({.nodes = options_.nodes,
                     .per_second = calls_per_window / options_.limit.window_s,
                     .spread = options_.spread,
                     .window = window,
                     .begin = first_,
                     .seed = options_.seed});
  for (Instant at = first_ + killed_every; options_.faults && at < last; at += killed_every)
    simulation_->at(at, [this] { kill_one(); });
  Instant next_report = first_;
  for (Arrivals::Arrival arrival = arrivals.next(); arrival.at < last; arrival = arrivals.next()) {
    simulation_->run_until(arrival.at);
    offer(arrival);
    if (!on_progress || arrival.at < next_report) continue;
    on_progress(static_cast<double>((arrival.at - first_).count()) /
                static_cast<double>((last - first_).count()));
    next_report = arrival.at + (last - first_) / steps_of_progress;
  }
  simulation_->run_until(last);
  count_running(0);
  result_.running_mean = running_ns_ / static_cast<double>((last - first_).count());

  spent_.resize(std::max<std::size_t>(spent_.size(), options_.windows + 1));
  std::vector<double> pct;
  for (std::size_t i = 0; i <= options_.windows; ++i)
    pct.push_back(100 * spent_[i] / static_cast<double>(options_.limit.requests));
  result_.spent_pct_first = pct.front();
  pct.erase(pct.begin());
  result_.spent_pct = summarise(std::move(pct));

  while (!calls_.empty()) simulation_->run_until(simulation_->now() + seconds(1));
  simulation_->run_until(simulation_->now() + 2 * seconds(options_.lease_s) + seconds(20));
  for (NodeIndex node = 0; node < options_.nodes; ++node)
    result_.stuck = std::max(result_.stuck, simulation_->still_held(node, "principal", caller));
  return result_;
}

}  // namespace starling::sim
