/// Checks the slots of the pool against what the gateways did:
///
/// - `slots`: no call begins while `at_once` others are being renewed, also just after their node has gone.
/// - `counted`: the nodes together hold a slot for each call that is being renewed.
/// - `freed`: a node holds no slot 15 s after its last renewal there. On a healthy network, it lets go as
///   soon as the call has ended or moved.
/// - `rest`: when all calls are over, no node sees a slot as taken.
#pragma once

#include <optional>
#include <set>

#include "chaos/pool.hpp"
#include "chaos/pool_excuses.hpp"

namespace starling::sim {

class SlotChecks {
 public:
  /// A lost gateway's slots are free after this time.
  static constexpr Duration freed_within = std::chrono::seconds(15);

  /// How often each check could have failed.
  struct Chances {
    std::uint64_t last_slots = 0;  ///< a call took the last slot, and had no excuse
    std::uint64_t counted = 0;     ///< the nodes held no more slots than they had to, and at least one
    std::uint64_t lapses = 0;      ///< a node had to free the slot of a call that nobody has reported
  };

  /// All must outlive this.
  SlotChecks(Simulation& simulation, const Pool& pool, const PoolCalls& calls, PoolExcuses& excuses)
      : simulation_(simulation), pool_(pool), calls_(calls), excuses_(excuses) {}

  /// Call for each answer that lets a call begin.
  void on_begin(const PoolCall& call, const Contact& answer, const CountedDecision& decision);
  /// Call several times a second.
  void check_held();
  /// Call `freed_within` after the last renewal.
  void check_rest();

  /// The most slots that the running nodes may hold now.
  Hits held_most() const;
  const Chances& chances() const { return chances_; }

 private:
  bool must_be_known(const PoolCall& call, bool is_last_second) const;
  bool keeps_slot(const Contact& renewal) const;
  std::size_t last_take_up(const PoolCall& call) const;
  Hits held_most_by(NodeIndex node) const;
  bool may_hold(NodeIndex node, const PoolCall& call) const;

  Simulation& simulation_;
  const Pool& pool_;
  const PoolCalls& calls_;
  PoolExcuses& excuses_;
  std::optional<CounterKey> key_;   // of the slots
  std::set<std::size_t> unproved_;  // numbers of the calls that began at a node that was cut off
  Chances chances_;
};

}  // namespace starling::sim
