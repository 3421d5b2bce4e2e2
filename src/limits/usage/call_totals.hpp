/// What has become of the calls of one node, for its status and its metrics.
#pragma once

#include <starling/request.hpp>

#include <cstdint>

namespace starling {

/// Totals since the start of the node.
struct CallTotals {
  std::uint64_t begun = 0;      ///< leases given out
  std::uint64_t ended = 0;      ///< leases taken back here, from whichever node
  std::uint64_t repeated = 0;   ///< leases that came once more
  std::uint64_t unknown = 0;    ///< texts that are no leases
  std::uint64_t expired = 0;    ///< calls of this node whose end was never reported
  std::uint64_t lapsed = 0;     ///< calls whose slots this node has freed, because their renewals had stopped
  std::uint64_t renewals = 0;   ///< that have reached this node, without those of ended calls
  std::uint64_t uncounted = 0;  ///< costs for which the table of counters had no space
  /// Calls that have ended here with a cost for all limits that wait for one, and reports without a lease.
  std::uint64_t costs_known = 0;
  std::uint64_t costs_unknown = 0;               ///< calls that have ended without such a cost
  LimitUnit unknown_unit = LimitUnit::requests;  ///< of the last cost that was not known
  /// Calls under `count_statuses` that have ended here, with a status and without one.
  std::uint64_t statuses_known = 0;
  std::uint64_t statuses_unknown = 0;
};

}  // namespace starling
