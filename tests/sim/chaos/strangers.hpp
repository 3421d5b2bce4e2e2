/// A fault that sends datagrams that no node of the cluster has sent.
///
/// Strangers send garbage; packets of another cluster, from other addresses and from those of the nodes (an
/// address that is used again); heartbeats of this cluster from addresses that cannot echo, with invented
/// origins and those of running nodes; and pulls in the name of other nodes.
///
/// Forgers know the cluster name. If packets are plain, or if the forgers have the key, nodes must believe
/// what they send: huge counts, versions that never existed, false acks, invented origins, and real
/// heartbeats with one field changed.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "chaos/faults.hpp"
#include "wire/codec.hpp"
#include "wire/sealer.hpp"

namespace starling::sim {

/// The sealer and encoder with which a forger speaks for one origin. The master key gives the subkey of any
/// origin.
struct Voice {
  Voice(OriginId origin, std::string_view cluster, const wire::KeyRing& ring, std::uint64_t tag)
      : sealer(origin, cluster, ring), encoder(tag, &sealer) {}
  wire::Sealer sealer;
  wire::Encoder encoder;
  std::array<std::uint64_t, 2> counters{};
};
using Voices = std::map<OriginId, std::unique_ptr<Voice>>;

class Strangers final : public Fault {
 public:
  /// `has_key`: forged packets are sealed if those of the nodes are.
  explicit Strangers(bool forge, bool has_key = false) : forge_(forge), state_(std::make_shared<State>()) {
    state_->has_key = has_key;
  }
  bool falsifies_packets() const override { return forge_; }
  std::string begin(Simulation& simulation) override;
  void end(Simulation&) override { state_->over = true; }

 private:
  struct State {
    bool over = false;
    bool has_key = false;
    std::uint64_t other_cluster = KeyedHash("another").cluster_tag();
    std::uint64_t our_cluster = KeyedHash("starling").cluster_tag();
    Voices voices;
  };
  static void again(Simulation& simulation, bool forge, const std::shared_ptr<State>& state);

  bool forge_;
  std::shared_ptr<State> state_;
};

}  // namespace starling::sim
