#include "limiter/demand_guard.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <numbers>

namespace starling {
namespace {

constexpr double imaginary_counts = 0.02;     // of the remaining budget
constexpr double imaginary_counts_min = 1.5;  // for each node: smaller differences are chance
constexpr double equal_part = 0.05;           // of the counts: keeps a share for a node without any
constexpr double previous_weight = 0.3;       // of the last window's counts, while this one has none
constexpr double calm_pace = 1.3;             // in limits per window
constexpr double calm_lead = 0.03;            // of the limit
constexpr double pace_margin = 1.5;
constexpr double flood_margin = 1.06;  // for views that differ
constexpr double deviations = 0.7;

/// After this time a peer at this distance has the hits. In a flood a late packet costs more.
Duration known_after(Duration distance, bool is_calm) {
  return distance + distance / (is_calm ? 10 : 2) + std::chrono::milliseconds(1);
}

/// Below their shares the peers admit what comes, and that varies as a Poisson count does.
double with_chance(double hits) {
  return hits + deviations * std::sqrt(hits);
}

/// From 0 to 1, spread evenly over the nodes, and over time for each of them.
double turn_of(const ClusterState& around) {
  const auto turn_ms = std::max<std::int64_t>(around.peer_delay / std::chrono::milliseconds(1), 2);
  const std::uint64_t turn = ms_since_epoch(around.wall) / static_cast<std::uint64_t>(turn_ms) % 1'000'003;
  const double place =
      (around.rank + 0.5) / around.nodes_count + static_cast<double>(turn) * std::numbers::phi;
  return place - std::floor(place);
}

/// This node's hits of one counter that other nodes cannot know yet.
struct Unseen {
  const RecentHits* recent = nullptr;
  Hits own = 0;
  Instant now{};
  bool is_calm = false;

  double at(Duration distance) const {
    return recent != nullptr ? recent->since(now - known_after(distance, is_calm), own) : 0;
  }
};

/// The counts of one window, as the farthest peer knows them.
struct Demand {
  double mine = 0;
  double all = 0;
  double hidden = 0;  ///< over the peers: the count, times our hits that the peer does not know
  double busiest = 0;
  double beside_busiest = 0;
};

Demand demand_of(const DemandGuard::Spending& spending, bool is_current, const Unseen& unseen,
                 const ClusterState& around, const CounterTable& counters) {
  const auto own = static_cast<double>(unseen.own);
  const double known_to_all = std::max(0.0, own - unseen.at(around.distances->farthest));
  Demand demand;
  counters.for_each_component(is_current ? spending.counter : spending.counter.previous(),
                              [&](const Component& each) {
                                auto hits = static_cast<double>(std::min(each.hits, spending.limit));
                                demand.beside_busiest += std::min(demand.busiest, hits);
                                demand.busiest = std::max(demand.busiest, hits);
                                if (each.origin == own_origin) {
                                  demand.mine = is_current ? known_to_all : hits;
                                  demand.all += demand.mine;
                                } else if (around.is_live(each.origin)) {
                                  const double unknown = unseen.at(around.distances->to(each.origin));
                                  // Counts of near peers are newer. Taken as they are, each region would
                                  // believe that it has all demand.
                                  if (is_current && own > unknown) hits *= known_to_all / (own - unknown);
                                  demand.all += hits;
                                  demand.hidden += hits * unknown;
                                }
                              });
  return demand;
}

}  // namespace

bool DemandGuard::admits(const Spending& spending, const ClusterState& around, const CounterTable& counters) {
  const Duration farthest = around.distances->farthest;
  horizon_ = known_after(farthest, false);
  part_ = 1;

  const double nodes = around.nodes_count;
  const auto limit = static_cast<double>(spending.limit);
  const auto remaining = static_cast<double>(spending.remaining);
  const auto hits = static_cast<double>(spending.hits);
  Unseen unseen{.now = around.now};
  if (counters.has_own(spending.row)) {
    follow(spending.row, counters);
    unseen.recent = &rows_[spending.row.value];
    unseen.own = counters.own_hits(spending.row);
  }
  // Even the smallest share has room.
  if ((2 * unseen.at(farthest) + hits) * nodes * (1 + equal_part) <= equal_part * remaining) return true;

  const Window& window = spending.counter.window;
  const double passed = 1 - static_cast<double>(window.remaining_ms(around.wall)) / (1e3 * window.length_s);
  unseen.is_calm = limit - remaining <= limit * (calm_pace * passed + calm_lead);
  const double on_its_way = unseen.at(farthest);
  const Demand current = demand_of(spending, true, unseen, around, counters);
  const Demand previous = demand_of(spending, false, unseen, around, counters);
  const double weight = previous_weight * remaining / limit;
  const double counted = current.all + weight * previous.all;
  const double each =
      std::max(imaginary_counts_min, (imaginary_counts * remaining + equal_part * counted) / nodes);
  const double all = counted + each * nodes;
  const double share = (current.mine + weight * previous.mine + each) / all;
  part_ = std::min(1.0, share * nodes);

  double hidden = (current.hidden + weight * previous.hidden + each * (nodes - 1) * on_its_way) / all;
  if (unseen.is_calm) {
    const Demand& usual = current.busiest >= previous.busiest ? current : previous;
    const double time =
        pace_margin * std::chrono::duration<double>(known_after(farthest, true)).count() / window.length_s;
    if (on_its_way + hits <= time * usual.busiest &&
        time * usual.beside_busiest + 2 * hits * nodes <= remaining)
      return true;
    hidden = with_chance(hidden);
  } else {
    hidden *= flood_margin;
  }
  return hidden + hits * (1 - turn_of(around)) <= share * remaining;
}

}  // namespace starling
