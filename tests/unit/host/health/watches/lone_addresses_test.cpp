#include "health/watches/lone_addresses.hpp"

#include <doctest/doctest.h>

#include "../../../cluster/engine/net.hpp"

namespace starling {
namespace {

struct SampledAddresses {
  Net net{RuleSet::built_in()};
  Engine& engine = *net.add().engine;
  SecretKeys secrets;
  LoneAddresses addresses;

  void send(const Entry& entry, int count) {
    const Descriptor descriptor{std::span(&entry, 1)};
    const Request request{.descriptors = std::span(&descriptor, 1)};
    for (int i = 0; i < count; ++i) {
      addresses.on_second();
      addresses.sample(request, engine.decide(request, net.now, net.wall()), engine.rules(), secrets,
                       net.now);
    }
  }
  std::vector<LoneAddress> found() const { return addresses.list(engine.rules(), net.now); }
};

TEST_SUITE("health.lone_addresses") {
  TEST_CASE("other addresses soon end the note, however long one address was alone") {
    SampledAddresses node;
    node.send({"principal", "10.0.0.9"}, 5000);
    node.send({"principal", "192.0.2.1"}, 28);
    CHECK(node.found().size() == 1);
    node.send({"principal", "192.0.2.1"}, 1);
    CHECK(node.found().empty());
  }

  TEST_CASE("an address that is a secret is not shown") {
    for (const bool is_secret : {false, true}) {
      SampledAddresses node;
      node.send({.key = "principal", .value = "10.0.0.9", .is_secret = is_secret}, 50);
      REQUIRE(node.found().size() == 1);
      CHECK(node.found()[0].address == (is_secret ? "" : "10.0.0.9"));
    }
  }
}

}  // namespace
}  // namespace starling
