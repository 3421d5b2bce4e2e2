#include "chaos/broken_address.hpp"

#include <fmt/format.h>

#include <memory>

namespace starling::sim {
namespace {

/// Drops the datagrams from and to one address.
class AddressFilter final : public Simulation::Tap {
 public:
  AddressFilter(NodeIndex node, Address address) : node_(node), address_(address) {}

  bool on_sent(const Simulation::Datagram& datagram) override {
    // Source and destination of a datagram are of one family.
    const bool goes_to_it = datagram.to == node_ && datagram.from.address.is_v4() == address_.is_v4();
    return goes_to_it || datagram.from.address == address_;
  }

 private:
  NodeIndex node_;
  Address address_;
};

}  // namespace

std::string break_address(Simulation& simulation, NodeIndex node, Family family) {
  const Address address = simulation.heartbeat_endpoint(node, family).address;
  simulation.add_tap(std::make_shared<AddressFilter>(node, address));
  return fmt::format("node {}: its address {} stops working", node, address.to_string());
}

}  // namespace starling::sim
