/// Checks that the running nodes together keep the strict and confirmed limits of visitors, during the faults
/// too:
///
/// - `exact`: the *proved* hits of a caller fit into its limit. A hit is proved unless its node has counted
///   it as passed without a proof (docs/accuracy.md, "The default"), or a fault excuses it (`excuses.hpp`).
/// - `calm`: on a calm cluster, no request passes without a proof. So a node cannot excuse all its hits. And
///   hits without a proof count again there, since all nodes know them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "chaos/excuses.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class Exactness {
 public:
  /// A request that has just been decided.
  struct Asked {
    NodeIndex node = 0;
    std::size_t rule = 0;
    std::string caller;
    Instant at;
    std::uint64_t unproved_before = 0;  ///< `unproved_count` at that time
  };

  /// `rules`: those of the visitors. All three must outlive this.
  Exactness(Simulation& simulation, Excuses& excuses, const std::vector<Rule>& rules)
      : simulation_(simulation), excuses_(excuses), rules_(rules) {}

  /// Call when the faults have ended, and all nodes have had the time to meet.
  void demand_proofs() { calm_since_ = std::min(calm_since_, simulation_.now()); }

  /// How many requests the node has let pass without a proof, for a reason that can apply to this rule.
  std::uint64_t unproved_count(NodeIndex node, std::size_t rule) const;
  /// Call when a ban is lifted, which resets the caller's counts (docs/bans.md).
  void on_reset(std::size_t rule, const std::string& caller);
  /// Call for each decision. Returns what is wrong with it; empty if nothing is.
  std::string check(const Asked& asked, const CountedDecision& decision);

 private:
  struct Admitted {
    NodeIndex node = 0;
    OriginId origin;
    Instant at;
    WallTime wall;
    CounterId counter;
    Hits own_count = 0;  ///< of its node in that counter, with this hit
    Hits floor = 0;      ///< of a bucket, with this hit
    Hits hits = 0;
    Hits rate = 0;  ///< of a bucket
    bool is_excused = false;
    bool is_proved = false;
  };
  struct Caller {
    Instant first_asked_at;
    std::vector<Admitted> admitted;
  };

  std::string check_limit(const Rule& rule, Hits limit, const Caller& caller) const;
  bool still_counts(const Admitted& admitted) const;
  Hits count_known(NodeIndex node, const CounterId& counter, OriginId origin) const;
  Hits floor_known(NodeIndex node, const CounterId& counter) const;
  std::string reasons_of(NodeIndex node) const;

  /// The hits that count at the time of the last one.
  static Hits used_of_window(const Rule& rule, const std::vector<Admitted>& all);
  static Hits used_of_bucket(const Rule& rule, const std::vector<Admitted>& all);

  Simulation& simulation_;
  Excuses& excuses_;
  const std::vector<Rule>& rules_;
  std::map<std::pair<std::size_t, std::string>, Caller> callers_;  // by rule and name
  Instant calm_since_ = never;
};

}  // namespace starling::sim
