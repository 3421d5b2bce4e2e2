// Peers that answer late, through another node, or not at all.
#include "strict_net.hpp"

namespace starling {
namespace {

/// Three nodes that DNS lists by two addresses each, 10.0.0.n and 10.0.1.n, like hosts with IPv4 and IPv6.
/// They have met at the first ones.
struct TwoNetworks : StrictNet {
  static constexpr std::size_t network_byte = 14;
  bool is_first_broken = false;

  explicit TwoNetworks(RuleSet set) : StrictNet(std::move(set), {.nodes = 3}) {
    alter = [this](Datagram& datagram, std::size_t) {
      const std::uint8_t network = datagram.to.address.bytes[network_byte];
      datagram.source = sides[datagram.from].address.address;
      datagram.source->bytes[network_byte] = network;
      if (network == 0 && is_first_broken) datagram.bytes.clear();
    };

    std::vector<Endpoint> listed;
    for (const Side& side : sides) {
      listed.push_back(side.address);
      listed.emplace_back(side.address).address.bytes[network_byte] = 1;
    }
    for (Side& side : sides) side.engine->on_resolved(listed, now, side);
    run(4s);
  }

  /// Returns when all peers have moved. None of them has been dead meanwhile.
  void break_first_network() {
    const std::uint64_t changes = engine(0).membership().live_changes();
    is_first_broken = true;
    run(3s);
    for (const Side& side : sides)
      for (const auto& [origin, peer] : side.engine->membership().peers())
        REQUIRE(peer.sync.address.bytes[network_byte] == 1);
    REQUIRE(engine(0).membership().live_changes() == changes);
  }
};

}  // namespace

TEST_SUITE("strict.voters") {
  TEST_CASE("claims go around a broken link, and only while it is broken") {
    StrictNet net(strict_sliding(1000), {.nodes = 3});
    for (const char* caller : {"alice", "bob", "carol", "dave"}) net.leave_home(caller);
    net.is_lost = [](const auto& packet) { return packet.from == 0 && packet.to == 1; };
    const Duration first = net.request("alice").waited;
    CHECK(first > 60ms);  // a few lost packets are no reason to load a third node
    CHECK(first < 100ms);
    CHECK(net.request("bob").waited == 2ms);
    CHECK(net.counts().passed_unproved == 0);
    net.is_lost = {};
    net.request("carol");
    net.packets.clear();
    net.request("dave");
    CHECK(net.claims(2, 1).empty());
  }

  TEST_CASE("a silent peer delays one request, is probed ten times a second, and returns") {
    StrictNet net(strict_sliding(1000), {.nodes = 3});
    net.lose(wire::Kind::claim, 1);
    CHECK(net.request("alice").waited >= 250ms);
    net.packets.clear();
    for (int i = 0; i < 500; ++i) REQUIRE(net.request(std::to_string(i)).waited == 2ms);
    CHECK(net.claims(0, 1).size() == 10);
    net.is_lost = {};
    CHECK(net.run_until([&] { return net.counts().silent_peers == 0; }) <= 102ms);
  }

  TEST_CASE("claims and their answers follow a live peer to another address") {
    TwoNetworks net(strict_sliding(5));
    REQUIRE(net.request("alice").allowed);
    net.break_first_network();

    for (std::size_t i = 0; i < 15; ++i) net.offer("bob", 1, i % 3);
    net.run(1s);
    CHECK(net.total(net.sides[0], "bob") == 5);
    CHECK(net.counts().silent_peers == 0);
    CHECK(net.counts().passed_unproved == 0);
  }

  TEST_CASE("relayed claims follow a live peer to another address") {
    TwoNetworks net(strict_sliding(1000));
    REQUIRE(net.request("alice").allowed);
    net.leave_home("bob");
    net.break_first_network();

    net.is_lost = [](const auto& packet) {
      return packet.kind == wire::Kind::claim && packet.from + packet.to == 1;
    };
    net.packets.clear();
    CHECK(net.request("bob").waited < 100ms);
    CHECK_FALSE(net.claims(2, 1).empty());
    CHECK(net.counts().silent_peers == 0);
  }

  TEST_CASE("a peer that fell silent at its old address is heard at its new one") {
    RuleSet rules = strict_sliding(1000);
    rules.rules[0].when_isolated = WhenIsolated::deny;
    TwoNetworks net(rules);
    net.is_first_broken = true;
    REQUIRE_FALSE(net.request("alice").allowed);
    REQUIRE(net.counts().silent_peers == 2);

    net.break_first_network();
    CHECK(net.counts().silent_peers == 0);
    CHECK(net.request("alice").allowed);
  }

  TEST_CASE("a slow node reminds a peer three times before it takes it for silent") {
    StrictNet net(strict_sliding(1000), {});
    net.leave_home("alice");
    net.lose(wire::Kind::claim, 1);
    net.offer("alice");
    net.run(375ms, 125ms);
    CHECK(net.counts().silent_peers == 0);
    net.run(1ms);
    CHECK(net.counts().silent_peers == 1);
  }

  TEST_CASE("a far peer is asked once if it answers, and ever more often if it does not") {
    StrictNet net(strict_sliding(1000), {.delay = 20ms});
    CHECK(net.request("alice").allowed);
    CHECK(net.claims(0, 1).size() == 1);
    net.packets.clear();
    net.lose(wire::Kind::claim, 1);
    net.request("bob");
    CHECK(net.claims(0, 1).size() >= 8);
  }

  TEST_CASE("a peer that has never answered gets heartbeats with its reminders") {
    StrictNet net(strict_sliding(1000), {});
    net.lose(wire::Kind::claim, 1);
    net.offer("alice");
    net.run(200ms);
    CHECK(net.heartbeats(0, 1).size() > 3);
  }
}

}  // namespace starling
