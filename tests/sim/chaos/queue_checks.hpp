/// Checks how requests wait for the pool (protocol/queue.md):
///
/// - `order`: a request that begins has waited as long as the bar of each other one demands, with their head
///   starts. The bar falls in 400 ms, so the order is rough.
/// - `idle`: no request keeps asking for long beside a free slot.
/// - `queue`: each check is answered in time. A request gets its final answer with the first check after
///   the end of its wait, and is not denied before that.
#pragma once

#include "chaos/pool.hpp"
#include "chaos/pool_excuses.hpp"

namespace starling::sim {

class QueueChecks {
 public:
  /// How often each check could have failed.
  struct Chances {
    std::uint64_t orders = 0;       ///< a call began while another request held up a bar
    std::uint64_t head_starts = 0;  ///< of these, only one of the two had a head start
    std::uint64_t idle_slots = 0;   ///< a slot was free while a request waited
    std::uint64_t ends = 0;         ///< a request waited until it was denied
  };

  /// All must outlive this.
  QueueChecks(Simulation& simulation, const Pool& pool, const PoolCalls& calls, const PoolExcuses& excuses)
      : simulation_(simulation), pool_(pool), calls_(calls), excuses_(excuses) {}

  /// Call for each answer to a check.
  void on_answer(const PoolCall& call, const Contact& answer, const CountedDecision& decision);
  /// Call several times a second, with the most slots that can be taken.
  void check_waiting(Hits held_most);

  const Chances& chances() const { return chances_; }

 private:
  void check_end(const PoolCall& call, const Contact& answer, const CountedDecision& decision);
  void check_order(const PoolCall& call, const Contact& answer);
  Duration wait_to_overtake(const PoolCall& waiting, Duration head_start, NodeIndex node) const;
  Duration highest_bar_for(const PoolCall& reader, Instant at) const;
  void check_answered(const PoolCall& call);
  bool may_idle() const;

  Simulation& simulation_;
  const Pool& pool_;
  const PoolCalls& calls_;
  const PoolExcuses& excuses_;
  Instant idle_since_ = never;
  Chances chances_;
};

}  // namespace starling::sim
