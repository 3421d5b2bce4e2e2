/// A fault that runs two more real engines, at addresses that nobody lists.
///
/// They have the cluster's name and rules, but no key. They list each other and all nodes, count hits for the
/// cluster's callers, and switch learning mode on. Each node must refuse all their datagrams, and may answer
/// only with a bare header. The checks of `simulation.hpp` would also find a count or an override of theirs.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "chaos/faults.hpp"

namespace starling::sim {

class UnlistedNodes final : public Fault {
 public:
  /// Both must outlive the simulation's run.
  UnlistedNodes(const SimulationOptions& options, const std::vector<std::string>& principals)
      : options_(options), principals_(principals) {}
  std::string begin(Simulation& simulation) override;
  void end(Simulation& simulation) override;

 private:
  class Play;
  static void again(const std::shared_ptr<Play>& play);

  const SimulationOptions& options_;
  const std::vector<std::string>& principals_;
  std::shared_ptr<Play> play_;
};

}  // namespace starling::sim
