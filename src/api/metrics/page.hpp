/// Builds the `/metrics` page in the text format of Prometheus, version 0.0.4.
///
/// Values are read when Prometheus asks, and not kept in a registry. So they cost requests nothing.
#pragma once

#include <string>

#include "metrics/snapshot.hpp"

namespace starling::metrics {

/// The size is bounded: at most 1,001 rules (three or four lines each), 100 peers (three lines each), and
/// about 250 other lines.
std::string page(const Snapshot& snapshot);

}  // namespace starling::metrics
