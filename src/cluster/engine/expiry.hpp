/// Removes what has ended, four times a second: counters, runtime overrides, names of callers, and clues.
///
/// One run removes a bounded amount, so that it delays no request. If more is left, the next run is due at
/// once.
#pragma once

#include "callers/log_exchange.hpp"
#include "callers/roster_writer.hpp"
#include "engine/table_upkeep.hpp"

namespace starling {

class Expiry {
 public:
  /// Of the engine. All of them outlive this object.
  struct Parts {
    Limiter& limiter;
    Gossip& gossip;
    RuntimeOverrides& overrides;
    Roster& roster;
    RosterWriter& roster_writer;
    LogExchange<RosterPages>& roster_exchange;
    TableUpkeep& upkeep;
    RecordClock& record_clock;
  };
  explicit Expiry(Parts parts) : parts_(parts) {}

  /// Call with every tick, because it also watches the wall clock for steps.
  void on_tick(Instant now, WallTime wall, Effects& effects);
  Instant next_deadline() const { return next_run_; }
  void set_deadline(Instant at) { next_run_ = at; }

 private:
  Parts parts_;
  Instant next_run_;
};

}  // namespace starling
