/// The faults that a randomized test injects, as small objects with a begin and an end.
///
/// Faults do not know of each other and may overlap in any way. Each one undoes only its own change: cuts
/// are counted per link, clock offsets add up, and a node that runs already is not started again. A
/// scenario is a list of faults drawn from a seed. Sources: the composable workloads of FoundationDB; the
/// VOPR of TigerBeetle for the kinds of faults.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/simulation.hpp"
#include "wire/key_ring.hpp"

namespace starling::sim {

class Fault {
 public:
  virtual ~Fault() = default;
  /// Begins the fault; returns a description for the log of the run, or an empty text if it does nothing.
  virtual std::string begin(Simulation& simulation) = 0;
  virtual void end(Simulation&) {}
  /// True if it forges or damages packets.
  virtual bool falsifies_packets() const { return false; }
  virtual bool replays_packets() const { return false; }
  /// The node in whose place a pod of another installation runs.
  virtual std::optional<NodeIndex> foreign_node() const { return std::nullopt; }
};

struct PlannedFault {
  Duration begin{};  ///< since the start of the faults
  Duration end{};
  std::unique_ptr<Fault> fault;
};

/// The cluster and the limits for which faults are drawn.
struct Arena {
  std::size_t nodes = 3;
  Duration length{};                     ///< all faults end within this time
  std::vector<std::uint32_t> windows_s;  ///< window lengths of the rules
  LinkOptions calm;                      ///< the network without faults
  bool forgeries = false;  ///< also draw valid packets with false content, which nodes must believe
  /// The keys that the nodes should have; key changes update it.
  std::shared_ptr<wire::KeyRing> keys = std::make_shared<wire::KeyRing>();
  bool keys_change = false;
  bool keys_go_wrong = false;  ///< single nodes get a wrong key file
  /// Not 0: the nodes are pods of this installation. Other installations get their addresses, and pods are
  /// stopped during a start.
  std::uint64_t installation = 0;
};

std::vector<PlannedFault> draw_faults(Random& random, const Arena& arena);

/// Both stop the node, by SIGKILL or by SIGTERM, and start it again at their end.
std::unique_ptr<Fault> crash_of(NodeIndex node);
std::unique_ptr<Fault> leave_of(NodeIndex node);

}  // namespace starling::sim
