/// Whether a request has its answer yet. It can wait in two ways, and neither has counted anything.
#pragma once

#include <starling/request.hpp>

#include <cstdint>

namespace starling {

enum class DecisionOutcome : std::uint8_t {
  decided,  ///< it is allowed or denied
  queued,   ///< it waits in a rule's `queue`; the gateway gets a ticket, and asks again with it
  pending,  ///< it waits in this node, for the peers or for a report; the gateway gets its answer later
};

/// `waiting`: the number under which the request waits in this node, or 0.
constexpr DecisionOutcome outcome_of(const Decision& decision, std::uint64_t waiting = 0) {
  if (waiting != 0) return DecisionOutcome::pending;
  return decision.ticket != 0 ? DecisionOutcome::queued : DecisionOutcome::decided;
}

}  // namespace starling
