/// Knows when a fault of the run suspends a promise about the pool. As in `excuses.hpp`, an excuse lasts only
/// as long as its cause, and names the page that documents the exception.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "chaos/excuses.hpp"
#include "chaos/pool.hpp"

namespace starling::sim {

class PoolExcuses {
 public:
  /// `simulation` and `pool` must outlive this.
  PoolExcuses(Simulation& simulation, const Pool& pool, Scene scene);
  /// A timer of the simulation points to this object.
  PoolExcuses(const PoolExcuses&) = delete;
  PoolExcuses& operator=(const PoolExcuses&) = delete;

  /// Call for each fault, when the faults begin.
  void on_planned(const PlannedFault& plan) { members_.on_planned(plan); }
  /// Call when no packet is lost or held up any more. The network is healthy once all nodes have met too.
  void on_healed() { is_healed_ = true; }
  /// Brings the answers below up to date.
  void look();

  /// Until then counts may arrive late (docs/accuracy.md, "Faults").
  Instant healthy_since() const { return healthy_since_; }
  /// The longest time that an urgent count takes on the healthy network.
  Duration delay() const;
  /// The same for a count that this node receives.
  Duration delay_to(NodeIndex node) const;

  /// When this run of a node ended, or began to leave; `never` if it has not.
  Instant gone_at(OriginId origin) const;
  /// True if that run of the node may have ended before its peers had a count of that time. Such counts are
  /// lost (docs/accuracy.md, "Faults").
  bool may_have_lost(OriginId origin, Instant counted_at) const;
  Instant last_stop() const { return last_stop_; }
  /// The last time at which a node was still joining.
  Instant last_join() const { return last_join_; }

  bool is_foreign(NodeIndex node) const { return members_.is_foreign(node); }
  /// True if the node has just passed a strict request without a proof, or cannot tell that a node is
  /// missing. Each side of a partition has all slots (docs/queue.md, "Share a pool of slots").
  bool may_be_cut_off(NodeIndex node);
  /// True if a node denies because an attacker has made a broken address a missing member.
  bool denies_for_broken_address() const;

  /// A slot that was counted by then may be in a window that other nodes do not read (docs/accuracy.md,
  /// "Faults").
  Instant last_wrong_clock() const { return last_wrong_clock_; }
  /// A node may have dropped or refused the costs that were booked by then (the same page).
  Instant last_wrong_day() const { return last_wrong_day_; }
  /// True if a wrong clock may have left a ticket that still waits, or a bar that is still ahead
  /// (protocol/queue.md, "Bounds").
  bool has_wrong_times() const { return simulation_.now() < wrong_times_until_; }
  /// True if a node may lack counts of the windows of slots that are read now, for its clock or its table.
  bool may_lack_slots() const { return simulation_.now() < lacks_slots_until_; }
  /// The last time at which a table was full (protocol/README.md, "Full tables").
  Instant last_full_table() const { return last_full_table_; }

 private:
  struct Life {
    Instant gone_at = never;
    bool has_left = false;  // in order
    std::uint64_t unproved_count = 0;
    Instant unproved_at;
  };

  void watch();
  void look_at_network();
  void look_at_lives();
  void look_at_clocks();
  void look_at_tables();
  void excuse_window_of_slots();
  WallTime right_time() const { return simulation_.wall(0) - simulation_.clock_skew(0); }

  Simulation& simulation_;
  const Pool& pool_;
  Scene scene_;
  std::vector<Rule> no_rules_;
  Excuses members_;
  std::map<OriginId, Life> lives_;
  bool is_healed_ = false;
  Instant healthy_since_ = never;
  Instant last_stop_;
  Instant last_join_;
  Instant last_wrong_clock_;
  Instant last_wrong_day_;
  Instant last_full_table_;
  Instant lacks_slots_until_;
  Instant wrong_times_until_;
  std::map<std::uint64_t, WallTime> shown_;  // by window id: the latest time of a wrong clock in it
  std::set<std::uint64_t> used_early_;       // ids of the windows that a clock has shown before they began
};

}  // namespace starling::sim
