/// Checks after the faults that each rule of `visitors.hpp` gives a caller what the manual promises: exactly
/// the limit of a strict or confirmed window, the burst and the rate of a bucket, and a ban that all nodes
/// end in time.
///
/// It tries a new caller, and after a rest also one that has lived through the faults.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "chaos/visitors.hpp"

namespace starling::sim {

class VisitorProbes {
 public:
  /// Both must outlive this.
  VisitorProbes(Simulation& simulation, Visitors& visitors) : simulation_(simulation), visitors_(visitors) {}

  /// Call after the faults, while the load goes on. No request may pass without a proof once all nodes
  /// have met and exchanged their counts, and at the latest from `run` on.
  void expect_calm();
  /// Call when all views agree. A failure goes to `Visitors::fail`.
  void run();

 private:
  /// What the requests of the last volley have got.
  struct Tally {
    std::vector<WallTime> passed_at;
    Hits unproved = 0;
    std::optional<WallTime> banned_at;

    Hits passed() const { return passed_at.size(); }
  };

  void probe_rule(std::size_t index);
  bool waits_for_forged_records();
  bool has_regions();
  bool misjudges_far_clock(NodeIndex node, const Rule& rule);
  bool may_lack_proofs();
  bool is_exact(const Rule& rule);
  void probe_limit(const Visitor& visitor);
  void probe_window(const Visitor& visitor);
  void probe_bucket(const Visitor& visitor);
  void probe_ban(const Visitor& visitor);
  void probe_end_of_ban(const Visitor& visitor, WallTime ends_at);

  /// Sends `count` requests at one moment, to `only` or to all nodes in turn. Returns when all are decided.
  void volley(const Visitor& visitor, Hits count, std::optional<NodeIndex> only);
  /// How many requests beyond the limit a volley has.
  Hits surplus_of(const Rule& rule) const;
  bool is_banned(NodeIndex node, const Visitor& visitor);
  void idle(Duration time) { simulation_.run_until(simulation_.now() + time); }
  void fail(const Visitor& visitor, std::string_view what);
  const Rule& rule_of(const Visitor& visitor) const { return visitors_.rules()[visitor.rule]; }

  Simulation& simulation_;
  Visitors& visitors_;
  Tally tally_;
  Instant began_at_;  // with the current rule
};

}  // namespace starling::sim
