#include "chaos/unlisted_nodes.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace starling::sim {
namespace {

constexpr Duration unlisted_step = std::chrono::milliseconds(20);

struct UnlistedDatagram {
  Address from;
  Port via{};
  Endpoint to;
  std::vector<std::byte> bytes;
};

/// Collects what one engine sends, for the next step.
class UnlistedOutbox final : public Effects {
 public:
  UnlistedOutbox(const Address& from, std::vector<UnlistedDatagram>& sent) : from_(from), sent_(sent) {}
  void send(Port via, const Endpoint& to, std::span<const std::byte> datagram) override {
    sent_.push_back({.from = from_, .via = via, .to = to, .bytes = {datagram.begin(), datagram.end()}});
  }
  void notify(const Notice& /*notice*/) override {}

 private:
  Address from_;
  std::vector<UnlistedDatagram>& sent_;
};

}  // namespace

class UnlistedNodes::Play final : public Simulation::Tap {
 public:
  Play(Simulation& simulation, const SimulationOptions& options, const std::vector<std::string>& principals);

  bool on_sent(const Simulation::Datagram& /*datagram*/) override { return false; }
  void on_sent_outside(const Endpoint& from, Port via, const Endpoint& to,
                       std::span<const std::byte> bytes) override;
  void step();

  Simulation& simulation() { return simulation_; }
  bool is_over = false;

 private:
  struct Node {
    Address address;
    std::unique_ptr<Engine> engine;
  };

  Node* node_at(const Address& address);
  void misuse(Node& node, Effects& effects);
  void deliver(const UnlistedDatagram& datagram);
  void offer_to_cluster(const UnlistedDatagram& datagram);

  Simulation& simulation_;
  const std::vector<std::string>& principals_;
  Random random_;  // of its own, so that the other draws of a seed do not change
  std::array<Node, 2> nodes_{Node{.address = Address::v4(198, 51, 100, 1), .engine = {}},
                             Node{.address = Address::v4(198, 51, 100, 2), .engine = {}}};
  std::vector<UnlistedDatagram> on_the_way_;
};

UnlistedNodes::Play::Play(Simulation& simulation, const SimulationOptions& options,
                          const std::vector<std::string>& principals)
    : simulation_(simulation), principals_(principals), random_(~options.seed) {
  std::vector<Endpoint> listed = simulation.all_endpoints();
  for (const Node& node : nodes_) listed.push_back({node.address, Simulation::port_number(Port::heartbeat)});

  for (Node& node : nodes_) {
    EngineOptions own = options.engine;
    own.origin = OriginId{random_.next() | 1};
    own.seed = random_.next();
    own.node_name = "unlisted";
    own.software = "simulated";
    own.sync_port = Simulation::port_number(Port::sync);
    own.has_neighborhood = true;
    own.keys = {};
    node.engine = std::make_unique<Engine>(own, options.rules, simulation.now());
    UnlistedOutbox outbox(node.address, on_the_way_);
    node.engine->on_resolved(listed, simulation.now(), outbox);
  }
}

UnlistedNodes::Play::Node* UnlistedNodes::Play::node_at(const Address& address) {
  for (Node& node : nodes_)
    if (node.address == address) return &node;
  return nullptr;
}

void UnlistedNodes::Play::on_sent_outside(const Endpoint& from, Port via, const Endpoint& to,
                                          std::span<const std::byte> bytes) {
  if (node_at(to.address) == nullptr) return;
  if (bytes.size() != wire::header_bytes)
    simulation_.fail_check(
        fmt::format("unlisted: {} has sent {} bytes to an unlisted node, and no bare header",
                    from.to_string(), bytes.size()));
  on_the_way_.push_back({.from = from.address, .via = via, .to = to, .bytes = {bytes.begin(), bytes.end()}});
}

void UnlistedNodes::Play::step() {
  for (const UnlistedDatagram& datagram : std::exchange(on_the_way_, {})) deliver(datagram);

  for (Node& node : nodes_) {
    UnlistedOutbox outbox(node.address, on_the_way_);
    misuse(node, outbox);
    node.engine->on_tick(simulation_.now(), simulation_.wall(0), outbox);
  }
}

void UnlistedNodes::Play::misuse(Node& node, Effects& effects) {
  const starling::Entry entry{.key = "principal", .value = principals_[random_.below(principals_.size())]};
  const Descriptor descriptor{.entries = std::span(&entry, 1)};
  (void)node.engine->decide({.descriptors = std::span(&descriptor, 1)}, simulation_.now(),
                            simulation_.wall(0));

  if (!random_.chance(0.02)) return;
  const RuntimeOverride learning{.kind = RuntimeOverride::Kind::learning, .learning = true};
  (void)node.engine->admin().set_override(learning, std::nullopt, "a stranger", simulation_.now(),
                                          simulation_.wall(0), effects);
}

void UnlistedNodes::Play::deliver(const UnlistedDatagram& datagram) {
  const Endpoint from{datagram.from, Simulation::port_number(datagram.via)};
  if (Node* node = node_at(datagram.to.address)) {
    UnlistedOutbox outbox(node->address, on_the_way_);
    (void)node->engine->on_datagram(from, datagram.via, datagram.bytes, simulation_.now(),
                                    simulation_.wall(0), outbox);
  }

  // The cluster also gets what the two tell each other, because an engine sends counts only to its peers.
  if (node_at(datagram.from) != nullptr) offer_to_cluster(datagram);
}

void UnlistedNodes::Play::offer_to_cluster(const UnlistedDatagram& datagram) {
  const NodeIndex node = simulation_.node_at(datagram.to).value_or(random_.below(simulation_.nodes_count()));
  if (!simulation_.is_up(node) || simulation_.is_paused(node)) return;

  const Endpoint from{datagram.from, Simulation::port_number(datagram.via)};
  if (simulation_.inject(node, from, datagram.via, datagram.bytes))
    simulation_.fail_check(
        fmt::format("unlisted: node {} has accepted a datagram of {}", node, from.to_string()));
}

std::string UnlistedNodes::begin(Simulation& simulation) {
  play_ = std::make_shared<Play>(simulation, options_, principals_);
  simulation.add_tap(play_);
  again(play_);
  return "two nodes that nobody lists count hits, and switch learning on";
}

void UnlistedNodes::end(Simulation& simulation) {
  if (play_ == nullptr) return;
  play_->is_over = true;
  simulation.remove_tap(play_);
}

void UnlistedNodes::again(const std::shared_ptr<Play>& play) {
  if (play->is_over) return;
  play->step();
  play->simulation().at(play->simulation().now() + unlisted_step, [play] { again(play); });
}

}  // namespace starling::sim
