/// The input of the metrics page: all values, read at the same time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/duration_histogram.hpp"
#include "frontend/front_end_status.hpp"
#include "frontend/request_count.hpp"
#include "health/node_counts.hpp"
#include "metrics/process_usage.hpp"

namespace starling::metrics {

struct Snapshot {
  NodeCounts node;
  std::vector<FrontEndStatus> front_ends;
  std::vector<RequestCount> requests;
  DurationHistogram loop_busy{{}};
  ProcessUsage process;
};

}  // namespace starling::metrics
