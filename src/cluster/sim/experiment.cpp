#include "sim/experiment.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/check.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::string_view principal = "p";
/// With heavy loss, nodes keep considering peers dead and never settle; the experiment then begins after
/// this time.
constexpr Duration settle_max = seconds(20);
constexpr Duration settle_poll = milliseconds(10);
/// Longest wait between settling and the first window. The clocks are set to make this possible.
constexpr Duration rest_max = seconds(1);
/// Time after the last window in which the last packets arrive.
constexpr Duration drain_max = seconds(2);
constexpr Duration report_interval_min = milliseconds(10);
constexpr int reports_max = 1000;
constexpr std::uint32_t watched_per_window = 10;
constexpr double near_limit_share = 0.1;
/// A counter exists for at most three window lengths and a second; the rest is reserve.
constexpr std::uint32_t counters_per_node = 16;

/// The part of node `index` in a limit that is split; the first nodes get the remainder.
Hits share_of(Hits limit, std::size_t nodes, NodeIndex index) {
  return limit / nodes + (index < limit % nodes ? 1 : 0);
}

}  // namespace

SimulationOptions ExperimentOptions::simulation(std::uint64_t simulation_seed) const {
  SimulationOptions made;
  made.seed = simulation_seed;
  made.nodes = nodes;
  made.link = link;
  made.check_every_step = false;
  made.connected = scheme == Scheme::gossip;
  made.cluster_limit = limit.requests;
  made.rules.rules[0].limits = {limit};
  made.rules.rules[0].admission = admission;
  made.engine.counters_max = counters_per_node;
  made.engine.components_max = counters_per_node * static_cast<std::uint32_t>(nodes);
  // As an operator does between regions.
  made.engine.strict_wait = std::max(strict_wait_default, 16 * (link.delay + link.jitter));
  if (fixed_interval) {
    made.engine.sync_mode = SyncMode::fixed;
    made.engine.sync_interval = *fixed_interval;
  }
  return made;
}

Experiment::Experiment(const ExperimentOptions& options) : options_(options) {
  const double limit = static_cast<double>(options_.limit.requests);
  // Separate seeds, so that watching hits does not change the load.
  Random seeds(options_.seed);
  const std::uint64_t simulation_seed = seeds.next();
  const std::uint64_t convergence_seed = seeds.next();
  convergence_ = std::make_unique<Convergence>(
      Convergence::Options{.per_window = watched_per_window,
                           .admitted_per_window = limit * std::min(1.0, options_.load),
                           .near_limit_per_window = limit * near_limit_share,
                           .seed = convergence_seed});
  SimulationOptions simulation = options_.simulation(simulation_seed);
  simulation.on_delta = [this](NodeIndex from, NodeIndex to) {
    convergence_->on_delta(*simulation_, from, to);
  };
  simulation.on_late = [this](NodeIndex node, bool allowed, Duration waited) {
    waits_ms_.push_back(std::chrono::duration<double, std::milli>(waited).count());
    on_decided(node, allowed);
  };
  simulation_ = std::make_unique<Simulation>(std::move(simulation));
  simulation_->network().set_regions(options_.regions);
}

Experiment::~Experiment() = default;

void Experiment::start() {
  simulation_->start_all();
  if (options_.scheme != Scheme::split) return;
  for (NodeIndex node = 0; node < options_.nodes; ++node) {
    RuleSet rules = simulation_->engine(node).rules();
    rules.rules[0].limits[0].requests = share_of(options_.limit.requests, options_.nodes, node);
    simulation_->engine(node).replace_rules(std::move(rules));
  }
}

bool Experiment::is_complete() {
  const std::size_t known = options_.scheme == Scheme::gossip ? options_.nodes : 1;
  for (NodeIndex node = 0; node < options_.nodes; ++node) {
    const Engine& engine = simulation_->engine(node);
    if (engine.state() != EngineState::ready || engine.counts().nodes_count != known) return false;
  }
  return true;
}

bool Experiment::settle() {
  const Instant deadline = simulation_->now() + settle_max;
  while (!is_complete()) {
    if (simulation_->now() >= deadline) return false;
    advance(simulation_->now() + settle_poll);
  }
  return true;
}

Instant Experiment::next_window_start() {
  const auto left = [&] {
    return milliseconds(
        Window::at(simulation_->wall(0), options_.limit.window_s).remaining_ms(simulation_->wall(0)));
  };
  // Moves all clocks forward by the same time, so there is no skew and no wait for the end of a long
  // window.
  if (left() > rest_max) {
    const auto ahead = std::chrono::duration_cast<milliseconds>(left() - rest_max);
    for (NodeIndex node = 0; node < options_.nodes; ++node) simulation_->set_clock_skew(node, ahead);
  }
  return simulation_->now() + left();
}

ExperimentResult Experiment::run(std::function<void(double)> on_progress) {
  STARLING_CHECK(arrivals_ == nullptr);  // once
  on_progress_ = std::move(on_progress);
  const Duration window = seconds(options_.limit.window_s);
  const Duration drain = std::min<Duration>(window, drain_max);
  begin_ = next_report_ = simulation_->now();
  end_ = begin_ + rest_max + window * (options_.windows + 1) +
         drain;  // an estimate until the cluster has settled
  ExperimentResult result;
  start();
  result.settled = settle();
  const Instant first = next_window_start();
  const Instant last = first + window * (options_.windows + 1);
  end_ = last + drain;
  arrivals_ = std::make_unique<Arrivals>(Arrivals::Options{
      .nodes = options_.nodes,
      .per_second = options_.load * static_cast<double>(options_.limit.requests) / options_.limit.window_s,
      .spread = options_.spread,
      .window = window,
      .begin = first,
      .seed = options_.seed,
      .region_nodes = options_.regions.nodes_each});
  next_ = arrivals_->next();
  offer_until(first + window);
  waits_ms_.clear();
  bucket_truth_ = {};  // `above_bucket_` stays, because the first burst is the worst
  const auto before = traffic();
  const std::uint64_t far_before = simulation_->network().bytes_between_regions();
  for (std::uint32_t measured = 1; measured <= options_.windows; ++measured) {
    const std::uint64_t window_id = Window::at(simulation_->wall(0), options_.limit.window_s).id.value;
    offer_until(first + window * (measured + 1));
    judge_window(window_id, result);
  }
  result.waited_pct = 100.0 * static_cast<double>(waits_ms_.size()) /
                      static_cast<double>(std::max<std::uint64_t>(result.offered, 1));
  result.wait_ms = summarise(waits_ms_);
  const auto after = traffic();
  const std::uint64_t far_bytes = simulation_->network().bytes_between_regions() - far_before;
  advance(end_);

  const double node_windows = static_cast<double>(options_.nodes) * options_.windows;
  for (std::size_t purpose = 0; purpose < purposes_count; ++purpose) {
    result.packets_by_purpose[purpose] =
        static_cast<double>(after[purpose].packets - before[purpose].packets) / node_windows;
    result.packets_per_node_per_window += result.packets_by_purpose[purpose];
    result.bytes_per_node_per_window +=
        static_cast<double>(after[purpose].bytes - before[purpose].bytes) / node_windows;
  }
  result.bytes_between_regions = static_cast<double>(far_bytes) / node_windows;
  result.over_admission_pct = summarise(over_pct_);
  result.false_rejection_pct = summarise(false_pct_);
  result.admitted_pct_mean = 100.0 * static_cast<double>(result.admitted) /
                             (static_cast<double>(options_.limit.requests) * options_.windows);
  result.convergence = convergence_->all();
  result.convergence_at_limit = convergence_->near_limit();
  return result;
}

void Experiment::judge_window(std::uint64_t window_id, ExperimentResult& result) {
  const Hits limit = options_.limit.requests;
  // A request that has waited may be decided in the first instant of the next window.
  const Window window{.length_s = options_.limit.window_s, .id = WindowId{window_id}};
  const Ledger::Counter* counter =
      judged_ == nullptr ? nullptr : simulation_->ledger().find({.key = judged_->id.key, .window = window});
  const Ledger::Entry truth = counter != nullptr ? counter->entry : std::exchange(bucket_truth_, {});
  result.offered += truth.offered;
  result.admitted += truth.admitted;
  over_pct_.push_back(
      options_.limit.burst > 0
          ? 100.0 * std::exchange(above_bucket_, 0) / static_cast<double>(options_.limit.burst)
          : 100.0 * static_cast<double>(saturating_sub(truth.admitted, limit)) / static_cast<double>(limit));
  false_pct_.push_back(100.0 * static_cast<double>(truth.false_rejections) /
                       static_cast<double>(std::max<std::uint64_t>(truth.offered, 1)));
}

void Experiment::offer_until(Instant until) {
  for (; next_.at < until; next_ = arrivals_->next()) {
    advance(next_.at);
    offer(next_.node);
  }
  advance(until);
}

void Experiment::offer_to_bucket(NodeIndex node) {
  const Entry entry{.key = "principal", .value = principal};
  const Descriptor descriptor{.entries = std::span(&entry, 1)};
  simulation_->offer(
      node, {.descriptors = std::span(&descriptor, 1)},
      [this, since = simulation_->now()](const CountedDecision& decision) {
        const WallTime wall = simulation_->wall(0);
        if (simulation_->now() > since)
          waits_ms_.push_back(std::chrono::duration<double, std::milli>(simulation_->now() - since).count());
        ++bucket_truth_.offered;
        if (!decision.allowed) {
          if (bucket_.left(wall) >= 1) ++bucket_truth_.false_rejections;
          return;
        }
        ++bucket_truth_.admitted;
        bucket_.take(1, wall);
        above_bucket_ = std::max(above_bucket_, -bucket_.left(wall));
      });
}

void Experiment::offer(NodeIndex node) {
  if (options_.limit.burst > 0) return offer_to_bucket(node);
  if (const auto admitted = simulation_->request(node, principal)) on_decided(node, *admitted);
}

void Experiment::on_decided(NodeIndex node, bool admitted) {
  const CounterId id = simulation_->last_counter();
  if (judged_ == nullptr || judged_->id != id) judged_ = simulation_->ledger().find(id);
  STARLING_CHECK(judged_ != nullptr);
  if (!admitted || options_.scheme == Scheme::split) return;
  const Ledger::Entry& truth = judged_->entry;
  const double left = static_cast<double>(saturating_sub(options_.limit.requests, truth.admitted));
  convergence_->on_admitted(
      *simulation_, principal,
      Convergence::Hit{.node = node,
                       .window_id = id.window.id.value,
                       .own = truth.admitted_by(simulation_->engine(node).origin()),
                       .near_limit = left < near_limit_share * static_cast<double>(options_.limit.requests)});
}

void Experiment::advance(Instant until) {
  while (on_progress_ && next_report_ <= until) {
    simulation_->run_until(next_report_);
    on_progress_(static_cast<double>((next_report_ - begin_).count()) /
                 static_cast<double>((end_ - begin_).count()));
    next_report_ += std::max<Duration>(report_interval_min, (end_ - begin_) / reports_max);
  }
  simulation_->run_until(until);
}

std::array<Traffic, purposes_count> Experiment::traffic() {
  std::array<Traffic, purposes_count> sum{};
  for (NodeIndex node = 0; node < options_.nodes; ++node) {
    const auto sent = simulation_->engine(node).counts().sent;
    for (std::size_t purpose = 0; purpose < purposes_count; ++purpose) {
      sum[purpose].packets += sent[purpose].packets;
      sum[purpose].bytes += sent[purpose].bytes;
    }
  }
  return sum;
}

}  // namespace starling::sim
