/// What a call reserves for the estimate that its check brings (`Request::estimate`). The reservation is an
/// ordinary charge, and the report of the call replaces it.
///
/// The hard case is an estimate that is far too high, because clients ask for much more output than they get.
/// It must neither make its own call impossible, nor take all that is left from the next one. So a call
/// reserves at most half of what is left.
///
/// Under fair shares that is not enough: a quiet caller with a large `max_tokens` would look busy. There the
/// reservation follows the output of the caller's calls with a similar maximum. Each power of two is a
/// class of its own, so a caller that raises its maximum for a new job is not judged by its short responses.
#pragma once

#include "usage/applied_limits.hpp"
#include "usage/usage.hpp"

namespace starling {

inline bool takes_estimates(const Rule& rule) {
  return counts_tokens(rule.unit) && rule.lease_s > 0 && rule.expected_cost == 0;
}

/// Sets the hits of the limits that take the estimate. Call it before they are judged.
void reserve_estimate(const TokenEstimate& estimate, AppliedLimits& applied, const Usage& usage,
                      WallTime wall, const CounterTable& counters);

}  // namespace starling
