/// Faults that change the key files of the nodes while the cluster runs.
///
/// `KeyChanges` rotates keys in the steps that docs/securing.md gives to operators: add the new key
/// behind the old one on all nodes, then move it to the front, then remove the old key. The change from
/// plain packets to sealed ones has similar steps. The nodes get each key ring one after the other, in
/// random order; the next step waits until every running node uses the current ring. `ForeignKeys` is an
/// operator's mistake: one node with a key that no other node has.
#pragma once

#include <memory>
#include <string>

#include "chaos/faults.hpp"
#include "wire/key_ring.hpp"

namespace starling::sim {

wire::MasterKey draw_key(Random& random);

class KeyChanges final : public Fault {
 public:
  /// `ring`: the keys that the nodes should have now. It is shared, so that other faults can read it.
  explicit KeyChanges(std::shared_ptr<wire::KeyRing> ring) : state_(std::make_shared<State>()) {
    state_->ring = std::move(ring);
  }
  std::string begin(Simulation& simulation) override;
  void end(Simulation&) override { state_->over = true; }

 private:
  struct State {
    std::shared_ptr<wire::KeyRing> ring;
    bool is_turned = false;  ///< there are two keys, and the new one is in front
    bool over = false;
  };
  static void step(Simulation& simulation, const std::shared_ptr<State>& state);
  static void wait(Simulation& simulation, const std::shared_ptr<State>& state);

  std::shared_ptr<State> state_;
};

class ForeignKeys final : public Fault {
 public:
  ForeignKeys(NodeIndex node, std::shared_ptr<wire::KeyRing> ring) : node_(node), ring_(std::move(ring)) {}
  std::string begin(Simulation& simulation) override;
  void end(Simulation& simulation) override;

 private:
  NodeIndex node_;
  std::shared_ptr<wire::KeyRing> ring_;
};

}  // namespace starling::sim
