/// Enters into the roster what happens at this node: the callers that it counts under calendar limits, and
/// the counts that its table loses.
///
/// A caller is entered at its check, because the cost may come later, at another node, and with a lease that
/// names no caller.
#pragma once

#include <starling/request.hpp>

#include <string>

#include "base/secret_keys.hpp"
#include "callers/roster.hpp"
#include "counter/counter_table.hpp"
#include "limiter/limiter.hpp"

namespace starling {

class RosterWriter {
 public:
  /// All referenced objects must outlive this one.
  RosterWriter(Roster& roster, CounterTable& counters, Limiter& limiter, SecretKeys keys);

  /// Enters the caller under limit `index` of the last decision, which must be a calendar limit.
  void note(const Request& request, const CountedDecision& decision, std::size_t index);
  /// Enters what the table has dropped or refused since the last call.
  void note_losses(WallTime wall);
  /// Call when this node takes its counts from one without a roster, which has dropped periods earlier.
  void note_older_node(WallTime wall);
  const Roster& roster() const { return roster_; }

 private:
  CalendarId calendar_of_caller(const LimitStatus& status, const Descriptor& descriptor);

  Roster& roster_;
  CounterTable& counters_;
  Limiter& limiter_;
  SecretKeys keys_;
  std::string text_;  // scratch
};

}  // namespace starling
