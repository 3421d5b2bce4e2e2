/// Nodes that start from what others have saved or left to them.
#include <doctest/doctest.h>

#include <string>

#include "backup.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t thirty_days_s = 30 * 24 * 3600;

/// Origin 1 has counted one hit of alice, and has stopped.
struct Restarted : Net {
  Backup backup;

  explicit Restarted(RuleSet set = one_limit(1000, thirty_days_s)) : Net(std::move(set)) {
    ask(add(), "alice");
    settle();
    backup = Backup::of_stopped(*this, sides[0]);
  }
  /// DNS lists only itself.
  Side& start_alone() {
    Side& side = backup.start(*this);
    side.engine->on_resolved(std::span(&side.address, 1), now, side);
    pass(milliseconds(500));
    REQUIRE(side.engine->counts_as() == OriginId{1});
    return side;
  }
};

TEST_SUITE("engine.restart") {
  TEST_CASE("the guard holds back a node that continues an origin like any other") {
    RuleSet rules = one_limit(1000, thirty_days_s);
    rules.rules[0].admission = Admission::guarded;
    Restarted net(rules);
    Net::Side& heir = net.start_alone();
    Net::Side& other = net.add();
    net.settle();
    for (Net::Side* side : {&heir, &other}) {
      const std::string who = std::to_string(side->index);
      CHECK(net.ask(*side, who, 450));
      side->engine->on_tick(net.now, net.wall(), *side);
      CHECK_FALSE(net.ask(*side, who, 200));  // published, but still on their way
      net.pass(milliseconds(200));
      CHECK(net.ask(*side, who, 270));
      net.pass(milliseconds(200));
      CHECK(net.ask(*side, who, 170));  // more than an equal share, for the busiest node
      net.pass(milliseconds(200));
    }
  }

  TEST_CASE("a lease that is repeated after a restart of all nodes is recognised") {
    RuleSet rules = one_limit(1000, 3600);
    rules.rules[0].expected_cost = 10;
    rules.rules[0].lease_s = 60;
    Net net(rules);
    Net::Side& first = net.add();
    net.settle();
    const Entry entry{"principal", "alice"};
    const Descriptor descriptor{std::span(&entry, 1)};
    const std::string lease(
        first.engine->decide({.descriptors = std::span(&descriptor, 1)}, net.now, net.wall()).lease);
    const CallCost cost{.hits = 100};
    const Request report{.lease = lease, .costs = std::span(&cost, 1)};
    CHECK(first.engine->decide(report, net.now, net.wall()).lease_end == LeaseEnd::ended);
    Net::Side& second = Backup::of_stopped(net, first).start(net);
    CHECK(second.engine->decide(report, net.now, net.wall()).lease_end == LeaseEnd::repeated);
    CHECK(net.total(second, "alice") == 100);
  }

  TEST_CASE("two nodes with the same will lose no hit") {
    Restarted net;
    Net::Side& a = net.backup.start(net);
    SUBCASE("together") {}
    SUBCASE("one after the other") {
      net.settle();
    }
    SUBCASE("cut off from each other") {
      net.copies = [](const Net::Datagram& datagram, std::size_t to) { return datagram.from == to ? 1 : 0; };
    }
    Net::Side& b = net.backup.start(net);
    net.resolve();
    net.pass(milliseconds(2100));
    net.ask(a, "alice", 300);
    net.ask(b, "alice", 400);
    net.pass(seconds(1));
    net.copies = [](const Net::Datagram&, std::size_t) { return 1; };
    net.pass(seconds(7));
    CHECK(net.total(a, "alice") == 701);
    CHECK(net.total(b, "alice") == 701);
  }

  TEST_CASE("an old backup does not continue an origin that has counted on since") {
    Restarted net;
    Net::Side& heir = net.start_alone();
    net.ask(heir, "alice", 10);
    Backup newer = Backup::of_stopped(net, heir);
    newer.will.clear();
    SUBCASE("a peer has the later counts") {
      newer.start(net);
    }
    SUBCASE("another file has them") {
      net.backup.records = newer.records;
    }
    Net::Side& late = net.backup.start(net);
    net.settle();
    CHECK(late.engine->counts_as() == late.engine->origin());
    CHECK(net.total(late, "alice") == 11);
  }

  TEST_CASE("a node that had no room for all counts of an origin does not continue it") {
    Restarted net;
    Net::Side& leaving = net.start_alone();
    net.add();
    net.settle();
    net.ask(leaving, "bob");
    Backup::of_stopped(net, leaving);
    EngineOptions small = net.options_for(OriginId{4});
    small.counters_max = 1;
    Net::Side& full = net.add(small);
    net.settle();
    CHECK(full.engine->counts_as() == full.engine->origin());
  }

  TEST_CASE("two nodes under one origin end that when they meet, and all agree") {
    Restarted net;
    Net::Side& a = net.start_alone();
    Net::Side& b = net.start_alone();
    net.ask(a, "at a", 3);  // both get the same version
    net.ask(b, "at b", 4);
    net.pass(seconds(1));
    net.settle();
    net.ask(a, "alice", 300);
    net.ask(b, "alice", 400);
    Net::Side& c = net.add();
    net.resolve();
    net.pass(seconds(2));
    for (Net::Side* side : {&a, &b, &c}) {
      CHECK(net.total(*side, "at a") == 3);
      CHECK(net.total(*side, "at b") == 4);
      CHECK(net.total(*side, "alice") == 701);
    }
  }

  TEST_CASE("a node gives up an origin of which a peer holds more than it has published") {
    Restarted net;
    Net::Side& ahead = net.start_alone();
    Net::Side& witness = net.add();
    net.settle();
    for (int i = 0; i < 5; ++i) net.ask(ahead, std::to_string(i));
    net.pass(seconds(1));
    ahead.engine.reset();
    Net::Side& behind = net.start_alone();
    net.ask(behind, "alice", 10);
    net.resolve();
    net.pass(seconds(3));
    CHECK(behind.engine->counts_as() != OriginId{1});
    for (Net::Side* side : {&witness, &behind}) {
      CHECK(net.total(*side, "alice") == 11);
      CHECK(net.total(*side, "4") == 1);
    }
  }
}

}  // namespace
}  // namespace starling
