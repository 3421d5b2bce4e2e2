#include "sim/arrivals.hpp"

#include <algorithm>
#include <cmath>

namespace starling::sim {
namespace {

constexpr double burst_share = 0.1;  // part of a window in which a burst arrives

/// Not a whole number, so that callers move at every time of a window.
constexpr double windows_per_move = 3.3;

double weight(const Arrivals::Options& options, std::size_t node) {
  switch (options.spread) {
    case Spread::one_region:
      return node < (options.region_nodes != 0 ? options.region_nodes : (options.nodes + 2) / 3) ? 1.0 : 0.0;
    case Spread::zipf:
      return 1.0 / static_cast<double>(node + 1);
    case Spread::moving:
    case Spread::one_node:
      return node == 0 ? 1.0 : 0.0;
    case Spread::even:
    case Spread::burst:
      return 1.0;
  }
  return 1.0;
}

}  // namespace

Arrivals::Arrivals(Options options) : options_(options), random_(options.seed) {
  double sum = 0;
  for (std::size_t node = 0; node < options_.nodes; ++node)
    cumulative_.push_back(sum += weight(options_, node));
  for (double& value : cumulative_) value /= sum;
  gap_mean_ns_ = 1e9 / options_.per_second;
  if (options_.spread == Spread::burst) gap_mean_ns_ *= burst_share;
}

Arrivals::Arrival Arrivals::next() {
  if (!(options_.per_second > 0)) return {};
  active_ns_ += -std::log(1.0 - random_.unit()) * gap_mean_ns_;
  double after_ns = active_ns_;
  if (options_.spread == Spread::burst) {
    const double burst_ns = burst_share * static_cast<double>(options_.window.count());
    const double bursts = std::floor(active_ns_ / burst_ns);
    after_ns = bursts * static_cast<double>(options_.window.count()) + (active_ns_ - bursts * burst_ns);
  }
  if (after_ns > 4e18) return {};  // later than any clock
  const auto chosen = std::upper_bound(cumulative_.begin(), cumulative_.end(), random_.unit());
  auto node = std::min(static_cast<std::size_t>(chosen - cumulative_.begin()), options_.nodes - 1);
  if (options_.spread == Spread::moving) {
    const auto moves =
        static_cast<std::size_t>(after_ns / windows_per_move / static_cast<double>(options_.window.count()));
    const std::size_t step = std::max<std::size_t>(options_.region_nodes % options_.nodes, 1);
    node = moves * step % options_.nodes;
  }
  return Arrival{.at = options_.begin + Duration(static_cast<std::int64_t>(after_ns)), .node = node};
}

}  // namespace starling::sim
