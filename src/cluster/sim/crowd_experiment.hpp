/// Predicts what a cluster sends for each request if it has many callers, each with a limit of its own.
///
/// The load begins with a window, when no caller has used anything.
#pragma once

#include <cstdint>
#include <functional>

#include "sim/experiment.hpp"

namespace starling::sim {

struct CrowdOptions {
  std::uint32_t callers = 0;  ///< caller i has the weight 1 / i (Zipf); 0: each request has a new caller
  std::uint32_t requests_per_s = 1000;
  std::uint32_t seconds = 60;

  std::uint64_t requests_count() const { return std::uint64_t{requests_per_s} * seconds; }
};

struct CrowdResult {
  bool settled = true;  ///< all nodes had found each other before the load began
  std::uint64_t offered = 0;
  std::uint64_t admitted = 0;
  std::uint64_t spent_count = 0;  ///< limits that were used up, one for each caller and window
  Hits excess = 0;                ///< admitted beyond these limits
  Hits excess_most = 0;           ///< beyond one of them
  /// Of all nodes, for each request. Bytes are UDP payloads.
  struct Cost {
    double packets = 0;
    double bytes = 0;
  };
  Cost heartbeats;
  Cost others;
};

/// Of `cluster`, the load, the windows, the scheme and a burst are not used. `on_progress` receives the
/// completed share, from 0 to 1.
CrowdResult run_crowd(const ExperimentOptions& cluster, const CrowdOptions& crowd,
                      const std::function<void(double)>& on_progress = {});

}  // namespace starling::sim
