/// Knows when a fault may get an honest caller banned, although it asks at half of its limit's rate.
///
/// An excuse covers only the nodes that its cause has reached, and only while the affected hits count.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "chaos/excuses.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class BanExcuses {
 public:
  /// `rules`: those of the visitors. All three must outlive this.
  BanExcuses(Simulation& simulation, Excuses& excuses, const std::vector<Rule>& rules)
      : simulation_(simulation), excuses_(excuses), rules_(rules), callers_(rules.size()) {}

  /// Call for each request of a rule's honest caller that passes.
  void on_admitted(NodeIndex node, std::size_t rule, const CounterId& counter);
  /// True if the node may ban that caller now. `counter`: the one by which it has judged.
  bool cover(NodeIndex node, std::size_t rule, const CounterId& counter);

 private:
  struct Hit {
    Window window;
    Duration skew{};         ///< of the clock that has dated it
    bool is_marked = false;  ///< its node has seen that its clock was ahead
  };
  struct Caller {
    std::vector<Hit> hits;
    std::map<NodeIndex, Instant> overcharged_until;
  };

  bool sees_slower_clock(NodeIndex node, const Rule& rule);
  void look_for_overcharges(NodeIndex writer, std::size_t rule, const CounterId& counter);
  Hits hits_known(NodeIndex node, const CounterId& counter);
  bool has_misdated_hit(NodeIndex node, std::size_t rule, const Window& window) const;

  Simulation& simulation_;
  Excuses& excuses_;
  const std::vector<Rule>& rules_;
  std::vector<Caller> callers_;  // by rule
};

}  // namespace starling::sim
