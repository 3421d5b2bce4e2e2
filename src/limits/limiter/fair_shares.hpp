/// `shrinks_with`: a caller's limit shrinks as a bucket runs out that it shares with others.
///
///     allowed = ceil(own limit x min(1, 2 x rest of the bucket / its size)^2)
///
/// Under overload the bucket settles at the level where heavy callers get equal parts of their own limits. It
/// is then neither full, which would waste its rate, nor empty, which would deny quiet callers. Every node
/// has all counts, so this needs no message and no state. Strict admission knows only the written limit.
///
/// A few large calls can still empty the bucket. If calls bring estimates, heavy callers therefore do not see
/// the last quarter of it (`last_quarter.hpp`).
///
/// Source: the dynamic threshold of Choudhury and Hahne (1998). Without the square, the bucket settles so low
/// that expensive requests never fit.
#pragma once

#include <optional>

#include "limiter/limit_finder.hpp"
#include "usage/usage.hpp"

namespace starling {

/// What remains of `limit`. `part`: from 0 to 1.
Hits shrunk(Hits limit, double part);

/// `LimitStatus::shrunk_by`, by what the statuses of the request say is used.
Hits shrinkage_of(const AppliedLimit& limit, const AppliedLimits& applied);

/// Shrinks the judged limits of a request. Returns false if one of them denies it as `crowded`.
bool shrink_limits(AppliedLimits& applied);

struct ShareMode {
  bool is_learning = false;
  bool has_estimates = false;
};
/// For views: the part of its limits that `rule` leaves a heavy caller now. Nothing if the rule does not
/// shrink, or if the entries of `caller` do not tell which bucket it shares.
std::optional<double> present_part(const Rule& rule, ShareMode mode, const Descriptor& caller,
                                   LimitFinder& finder, const Usage& usage, const ClusterState& around,
                                   const CounterTable& counters);

}  // namespace starling
