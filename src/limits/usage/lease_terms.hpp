/// What goes into the lease of a request that has passed and is counted. Nothing here changes a counter.
///
/// A lease lists every limit with a window that applied to the request, also those of rules that give no
/// lease, because the report may have a cost for them.
#pragma once

#include <cstdint>

#include "usage/applied_limits.hpp"
#include "usage/lease.hpp"

namespace starling {

/// The longest `lease` of the rules that give one. 0 if the request gets no lease.
std::uint32_t lease_s_of(const AppliedLimits& applied);

/// Replaces the budgets and the estimates of `lease`.
void list_terms(const AppliedLimits& applied, const ClusterState& cluster, const CounterTable& counters,
                Lease& lease);

/// True if the check's hits stand in a limit with `count_statuses` until the call's status is known.
bool takes_place(const AppliedLimit& limit);
OpenPlace place_under(const Rule& rule, const ClusterState& cluster);

}  // namespace starling
