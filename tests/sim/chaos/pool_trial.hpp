/// The part of a run of `chaos.hpp` in which gateways use the pool. It joins the gateways to their checks,
/// and plans what happens to them. A failed check ends the simulation.
///
/// The gateways work in two *shifts*. The first has all faults of the run, but these excuse much, and leave
/// little calm time. So a second one follows when the rest of the run is over. Its network is healthy, and
/// it lasts long enough for slots to lapse. Gateways stall or are lost in both, and in the second a node may
/// restart.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "chaos/cost_checks.hpp"
#include "chaos/faults.hpp"
#include "chaos/gateways.hpp"
#include "chaos/pool_excuses.hpp"
#include "chaos/queue_checks.hpp"
#include "chaos/slot_checks.hpp"

namespace starling::sim {

class PoolTrial {
 public:
  using Tell = std::function<void(std::string_view)>;

  /// `simulation`, `pool` and `random` must outlive this. `tell` gets the lines for the story.
  PoolTrial(Simulation& simulation, const Pool& pool, Random& random, Scene scene, Tell tell);
  /// Timers of the simulation point to this object.
  PoolTrial(const PoolTrial&) = delete;
  PoolTrial& operator=(const PoolTrial&) = delete;

  /// Call when the faults begin. The nodes count nothing more about the pool `calm_length` after their end.
  void begin_first_shift(const std::vector<PlannedFault>& faults, Duration faults_length,
                         Duration calm_length);
  /// As in `PoolExcuses`.
  void on_healed() { excuses_.on_healed(); }
  /// Call on a healthy cluster. Runs until all calls are over, and makes the last checks.
  void run_second_shift();

 private:
  void plan_mishaps(Duration length);
  void restart_a_holder();
  void on_answer(const PoolCall& call, const Contact& answer, const CountedDecision& decision);
  void watch();
  void tell_chances();
  Duration upto(Duration most);

  Simulation& simulation_;
  Random& random_;
  Tell tell_;
  PoolExcuses excuses_;
  Gateways gateways_;
  SlotChecks slots_;
  QueueChecks queue_;
  CostChecks costs_;
  std::unique_ptr<Fault> restart_;
};

}  // namespace starling::sim
