/// Draws when, and at which node, the requests of an experiment arrive.
///
/// The sum of Poisson processes is a Poisson process. So one stream of random gaps serves the whole
/// cluster, and the node of each request is drawn by weight. The stream has its own random generator:
/// experiments with the same seed get the same requests, whatever their other options are.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/random.hpp"
#include "base/time.hpp"
#include "sim/network.hpp"

namespace starling::sim {

/// How requests are spread over the nodes and over a window.
enum class Spread : std::uint8_t {
  even,        ///< any node, any time
  zipf,        ///< node i has weight 1 / (i + 1)
  one_node,    ///< all requests go to the first node
  burst,       ///< any node, but all requests of a window arrive in its first tenth
  one_region,  ///< any node of the first region; without regions, of the first third of the nodes
  moving,      ///< all requests go to one node, and after 3.3 windows to one of the next region
};

constexpr std::string_view name(Spread spread) {
  switch (spread) {
    case Spread::even:
      return "even";
    case Spread::zipf:
      return "zipf";
    case Spread::one_node:
      return "one-node";
    case Spread::one_region:
      return "one-region";
    case Spread::moving:
      return "moving";
    case Spread::burst:
      return "burst";
  }
  return "unknown";
}

class Arrivals {
 public:
  struct Options {
    std::size_t nodes = 1;
    double per_second = 0;
    Spread spread = Spread::even;
    Duration window{};  ///< length of a window, for `burst`
    Instant begin;      ///< must be the start of a window
    std::uint64_t seed = 0;
    std::size_t region_nodes = 0;  ///< 0: no regions
  };
  explicit Arrivals(Options options);

  struct Arrival {
    Instant at = never;
    NodeIndex node = 0;
  };
  /// The next request; its time is `never` if the load is 0.
  Arrival next();

 private:
  Options options_;
  Random random_;
  double gap_mean_ns_ = 0;
  double active_ns_ = 0;            // since the start, not counting the pauses between bursts
  std::vector<double> cumulative_;  // running sum of the nodes' weights; the last one is 1
};

}  // namespace starling::sim
