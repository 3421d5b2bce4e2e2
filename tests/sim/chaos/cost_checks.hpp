/// Checks `costs`: in the end, each node's bills have the cost of each reported call of the pool exactly
/// once, and no cost of another call. That holds wherever the call began, was renewed and was reported.
#pragma once

#include "chaos/pool.hpp"
#include "chaos/pool_excuses.hpp"

namespace starling::sim {

class CostChecks {
 public:
  /// The calls whose cost had to count exactly once.
  struct Chances {
    std::uint64_t costs = 0;
    std::uint64_t repeated = 0;  ///< of these, several reports came
    std::uint64_t moved = 0;     ///< the slot has moved, or has lapsed and was taken up again
  };

  /// All must outlive this.
  CostChecks(Simulation& simulation, const Pool& pool, const PoolCalls& calls, const PoolExcuses& excuses)
      : simulation_(simulation), pool_(pool), calls_(calls), excuses_(excuses) {}

  /// Call when all nodes run, and have had the time to hear of all reports.
  void check();

  const Chances& chances() const { return chances_; }

 private:
  bool may_be_missing(const PoolCall& call) const;
  bool may_count_again(const PoolCall& call) const;
  /// How often the cost is in today's bill at this node.
  std::int64_t times_counted(NodeIndex node, const PoolCall& call);

  Simulation& simulation_;
  const Pool& pool_;
  const PoolCalls& calls_;
  const PoolExcuses& excuses_;
  Chances chances_;
};

}  // namespace starling::sim
