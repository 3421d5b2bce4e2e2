#include "sim/crowd_experiment.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/simulation.hpp"

namespace starling::sim {
namespace {

class Crowd {
 public:
  Crowd(const CrowdOptions& options, std::uint64_t seed) : random_(seed) {
    double sum = 0;
    for (std::uint32_t rank = 1; rank <= options.callers; ++rank) sums_.push_back(sum += 1.0 / rank);
  }
  std::int64_t next() {
    if (sums_.empty()) return ++count_;
    return std::lower_bound(sums_.begin(), sums_.end(), random_.unit() * sums_.back()) - sums_.begin();
  }

 private:
  Random random_;
  std::vector<double> sums_;
  std::int64_t count_ = 0;
};

/// Adds what the nodes have sent so far, times `factor`.
void add_costs(Simulation& simulation, double factor, CrowdResult& result) {
  for (NodeIndex node = 0; node < simulation.nodes_count(); ++node) {
    const auto sent = simulation.engine(node).counts().sent;
    for (std::size_t purpose = 0; purpose < purposes_count; ++purpose) {
      auto& cost = static_cast<Purpose>(purpose) == Purpose::heartbeat ? result.heartbeats : result.others;
      cost.packets += factor * static_cast<double>(sent[purpose].packets);
      cost.bytes += factor * static_cast<double>(sent[purpose].bytes);
    }
  }
}

/// Returns false if some nodes have not found each other.
bool start_at_window(Simulation& simulation, std::uint32_t window_s) {
  constexpr std::chrono::seconds until_quiet(5);
  simulation.start_all();
  simulation.run_until(simulation.now() + until_quiet);
  const WallTime wall = simulation.wall(0);
  bool settled = true;
  for (NodeIndex node = 0; node < simulation.nodes_count(); ++node) {
    simulation.set_clock_skew(node, std::chrono::milliseconds(Window::at(wall, window_s).remaining_ms(wall)));
    settled = settled && simulation.engine(node).counts().nodes_count == simulation.nodes_count();
  }
  return settled;
}

}  // namespace

CrowdResult run_crowd(const ExperimentOptions& cluster, const CrowdOptions& crowd,
                      const std::function<void(double)>& on_progress) {
  SimulationOptions options = cluster.simulation(cluster.seed);
  options.engine.counters_max = options.engine.components_max =
      static_cast<std::uint32_t>(crowd.requests_count() * 5 / 4 + 2000);
  Simulation simulation(std::move(options));
  simulation.network().set_regions(cluster.regions);
  CrowdResult result;
  result.settled = start_at_window(simulation, cluster.limit.window_s);
  add_costs(simulation, -1, result);

  const Instant begin = simulation.now();
  const Instant end = begin + std::chrono::seconds(crowd.seconds);
  Arrivals arrivals({.nodes = cluster.nodes,
                     .per_second = static_cast<double>(crowd.requests_per_s),
                     .spread = cluster.spread,
                     .window = std::chrono::seconds(cluster.limit.window_s),
                     .begin = begin,
                     .seed = cluster.seed + 1,
                     .region_nodes = cluster.regions.nodes_each});
  Crowd callers(crowd, cluster.seed + 2);
  std::map<std::pair<std::int64_t, WindowId>, Hits> admitted;
  for (Arrivals::Arrival next = arrivals.next(); next.at < end; next = arrivals.next()) {
    simulation.run_until(next.at);
    const std::int64_t caller = callers.next();
    const std::string name = std::to_string(caller);
    const Entry entry{.key = "principal", .value = name};
    const Descriptor descriptor{.entries = std::span(&entry, 1)};
    simulation.offer(next.node, {.descriptors = std::span(&descriptor, 1)},
                     [&admitted, caller](const CountedDecision& decision) {
                       if (decision.allowed) ++admitted[{caller, decision.counters.front().window.id}];
                     });
    if (++result.offered % 256 == 0 && on_progress)
      on_progress(std::chrono::duration<double>(next.at - begin) / (end - begin));
  }
  simulation.run_until(end);

  add_costs(simulation, 1, result);
  for (double* cost :
       {&result.heartbeats.packets, &result.heartbeats.bytes, &result.others.packets, &result.others.bytes})
    *cost /= static_cast<double>(std::max<std::uint64_t>(result.offered, 1));
  for (const auto& [counter, hits] : admitted) {
    result.admitted += hits;
    if (hits < cluster.limit.requests) continue;
    ++result.spent_count;
    result.excess += hits - cluster.limit.requests;
    result.excess_most = std::max(result.excess_most, hits - cluster.limit.requests);
  }
  return result;
}

}  // namespace starling::sim
