/// Knows when and where a fault of the run suspends the promise that a limit is exact (`exactness.hpp`).
///
/// An excuse covers only the hits that its cause can reach, and only while that cause lasts. Each rests on an
/// input of the nodes, such as a clock or a DNS answer, and names the page that documents the exception.
/// Lost packets, cuts, pauses and restarts are no excuse: a node must notice those itself.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "chaos/chaos.hpp"
#include "chaos/faults.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class Excuses {
 public:
  /// `rules`: those of the visitors. They and `simulation` must outlive this.
  Excuses(Simulation& simulation, Scene scene, const std::vector<Rule>& rules, bool has_low_egress_limit);
  /// A timer of the simulation points to this object.
  Excuses(const Excuses&) = delete;
  Excuses& operator=(const Excuses&) = delete;

  /// Call for each fault, when the faults begin.
  void on_planned(const PlannedFault& plan);

  /// True if a hit that the node admits now may exceed the rule's limit.
  bool cover(NodeIndex node, std::size_t rule);
  /// True if a cause that outlasts the faults can keep this node from a proof now.
  bool may_still_give_up(NodeIndex node);
  /// True if hits still count that were admitted while a node had a lower limit than the written one.
  bool has_had_lower_limit(std::size_t rule);
  /// True if the rule's counters may hold forged counts now.
  bool may_count_forged_hits(std::size_t rule) const;
  /// True if a fast clock or a forger has left counts of the rule in a window that is not over yet.
  bool has_early_hits(std::size_t rule);
  /// When a node has last refused a count or a ban for lack of space.
  Instant last_refusal();
  /// True if a node may have dropped a hit that was admitted in this window at that time.
  bool may_be_forgotten(const Window& window, Instant admitted_at) const;
  /// True if the node may take the hits of a bucket for drained, because it has refused an earlier one.
  bool may_lack_level(NodeIndex node, std::size_t rule, const CounterId& hits) const;
  /// True if this node still writes a provisional floor in the bucket, and another one has one too.
  bool has_rival_floors(NodeIndex node, const CounterId& hits) const;
  /// True if the node may have spent a free part that it would not have had without a refused count.
  bool may_have_false_free_part(NodeIndex node, std::size_t rule, const CounterId& hits,
                                Hits own_count) const;
  /// True if a forged packet may have changed the counts of a caller that first asked at that time.
  bool may_be_forged(Instant first_asked_at) const;
  /// True if an attacker has made a node take a broken address for a missing member.
  bool misses_broken_address() const;
  /// When a clock was last set.
  Instant last_clock_change();
  /// True if a pod of another installation runs in the node's place.
  bool is_foreign(NodeIndex node) const;
  /// True if a running node is no live peer of this one, which cannot tell that it is missing.
  bool is_unaware(NodeIndex node);

 private:
  struct ForeignPod {
    NodeIndex node = 0;
    Instant begin;
    Instant end;
  };
  struct Forgery {
    Instant begin;
    Instant end;
  };
  struct Refusals {
    std::uint64_t counts = 0;
    std::uint64_t bans = 0;
  };
  /// Until when the nodes have disagreed about what a rule needs.
  struct Discord {
    Instant clocks_until;
    Instant limits_until;
    Instant lower_limit_until;
  };

  void watch();
  void look();
  void look_at_egress();
  void look_at_tables();
  void look_for_early_windows();
  bool has_early_hits_in_next_window(NodeIndex node) const;
  bool may_lack_counts(NodeIndex node) const;
  bool has_false_view_of_members(NodeIndex node);
  /// The lowest and the highest limit that a running node has for this rule.
  std::ranges::minmax_result<Hits> limits_of(const Rule& rule);
  bool is_unaware_of(NodeIndex node, NodeIndex other);

  Simulation& simulation_;
  Scene scene_;
  const std::vector<Rule>& rules_;
  bool has_low_egress_limit_;
  std::map<OriginId, Duration> egress_limited_for_;  // at the last look
  Instant egress_limited_at_;
  std::vector<Discord> discords_;  // by rule
  std::vector<ForeignPod> foreign_pods_;
  Instant clock_was_ahead_at_;
  std::vector<Duration> skews_;  // by node, at the last look
  Instant clock_changed_at_;
  std::vector<Forgery> forgeries_;
  bool has_replays_ = false;
  std::map<OriginId, Refusals> refusals_;  // at the last look
  Instant count_refused_at_;
  Instant ban_refused_at_;
  std::vector<Window> early_windows_;  // they had counts before they began
  std::size_t counters_seen_count_ = 0;
};

}  // namespace starling::sim
