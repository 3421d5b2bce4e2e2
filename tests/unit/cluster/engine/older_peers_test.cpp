// What nodes do differently while one of an earlier version is in their cluster.
#include <doctest/doctest.h>

#include "older_peer.hpp"

namespace starling {
namespace {

using namespace std::chrono_literals;

/// The third node is the older one.
struct MixedCluster : Net {
  MixedCluster(RuleSet set, std::uint32_t features) : Net(std::move(set)) {
    add();
    add();
    announce_only(*this, add(), features);
    settle();
  }
  CountedDecision decide(std::size_t node, const Descriptor& caller, Request request = {}) {
    request.descriptors = std::span(&caller, 1);
    return sides[node].engine->decide(request, now, wall());
  }
  Hits used_by(const Descriptor& caller) {
    pass(1s);
    const Hits used = decide(0, caller, {.hits = 0}).limits[0].used;
    CHECK(decide(1, caller, {.hits = 0}).limits[0].used == used);
    return used;
  }
  void upgrade() {
    announce_only(*this, sides[2], wire::own_features);
    pass(2s);
  }
};

RuleSet rules_with_lease() {
  RuleSet rules = one_limit(1000, 3600);
  rules.rules[0].lease_s = 10;
  return rules;
}

/// As read from the directory of envoyproxy/ratelimit.
RuleSet rules_of_reference() {
  RuleSet rules = one_limit(10, 3600);
  rules.is_of_reference = true;
  rules.rules[0].counted_path = rules.domain;
  add_to_counted_path(rules.rules[0].counted_path, "principal");
  return rules;
}

TEST_SUITE("engine.older_peers") {
  TEST_CASE(
      "a refund with a lease of 0.2.0 counts once, at any node, and at most what the check has counted") {
    const Entry entry{"principal", "alice"};
    const Descriptor alice{std::span(&entry, 1)};
    for (const std::size_t node : {0U, 1U}) {
      CAPTURE(node);
      MixedCluster net(rules_with_lease(), features_of_0_2);
      const auto refund_of = [&](Hits charged, Hits hits, Duration after = {}) {
        const std::string lease(net.decide(0, alice, {.hits = charged}).lease);
        net.pass(after);
        const CallCost refund{.hits = hits, .is_refund = true};
        for (int i = 0; i < 2; ++i)
          net.sides[node].engine->decide({.lease = lease, .costs = std::span(&refund, 1)}, net.now,
                                         net.wall());
        return net.used_by(alice);
      };
      CHECK(refund_of(100, 30) == 70);
      CHECK(refund_of(10, 50) == 70);
      CHECK(refund_of(10, 4, 9s) == 76);

      const std::string lease(net.decide(0, alice, {.hits = 20}).lease);
      net.decide(node, {.entries = alice.entries, .hits = 5, .is_refund = true}, {.lease = lease});
      CHECK(net.used_by(alice) == 91);
    }
  }

  TEST_CASE("the lender of such a lease forgets it, so that a refund long afterwards changes nothing") {
    const Entry entry{"principal", "alice"};
    const Descriptor alice{std::span(&entry, 1)};
    MixedCluster net(rules_with_lease(), features_of_0_2);
    const std::string lease(net.decide(0, alice, {.hits = 100}).lease);
    net.pass(11s + Refunds::charge_awaited);
    net.decide(0, alice);
    const CallCost refund{.hits = 30, .is_refund = true};
    net.sides[0].engine->decide({.lease = lease, .costs = std::span(&refund, 1)}, net.now, net.wall());
    CHECK(net.used_by(alice) == 101);
  }

  TEST_CASE(
      "as in Envoy's service, the values of a shared pattern have one count, and an exception replaces "
      "nothing") {
    RuleSet rules = rules_of_reference();
    Rule& shared = rules.rules[0];
    shared.match = {Matcher::read("principal", "team-*")};
    shared.by.emplace();
    shared.overrides = {{.match = {Matcher::read("principal", "team-boss")}, .limits = {{99, 3600}}}};
    shared.replaces = {"other"};
    rules.rules.emplace_back(one_limit(50, 3600).rules[0]).name = "other";
    MixedCluster net(rules, wire::own_features);
    CHECK(net.ask(net.sides[0], "team-a", 10));
    CHECK_FALSE(net.ask(net.sides[0], "team-b"));
    const auto limits_count = [&](std::string_view name) {
      const Entry entry{"principal", name};
      return net.decide(0, {.entries = std::span(&entry, 1)}).limits.size();
    };
    CHECK(limits_count("team-b") == 1);
    CHECK(limits_count("team-boss") == 2);
  }

  TEST_CASE("Envoy's counts go on when the last node of 0.2.0 is upgraded") {
    const std::array entries{Entry{"principal", "alice"}, Entry{"path", "/"}};
    for (const Descriptor& caller : {Descriptor{.entries = std::span(entries).first(1)},
                                     Descriptor{.entries = entries, .limit = RequestLimit{10, 3600}}}) {
      MixedCluster net(rules_of_reference(), features_of_0_2);
      const CounterKey before = net.decide(0, caller, {.hits = 4}).counters[0].key;
      net.upgrade();
      CHECK(net.decide(1, caller, {.hits = 3}).counters[0].key != before);
      CHECK(net.used_by(caller) == 7);
      CHECK_FALSE(net.decide(0, caller, {.hits = 4}).allowed);
    }
  }

  TEST_CASE("a node that has counted before and after that upgrade has one share") {
    MixedCluster net(rules_of_reference(), features_of_0_2);
    net.ask(net.sides[0], "alice", 4);
    net.upgrade();
    net.ask(net.sides[0], "alice", 3);
    const Entry entry{"principal", "alice"};
    const Descriptor alice{std::span(&entry, 1)};
    const auto views =
        net.sides[0].engine->admin().counters({.descriptors = std::span(&alice, 1)}, net.wall());
    REQUIRE(views.at(0).shares.size() == 1);
    CHECK(views[0].shares[0].hits == 7);
  }

  TEST_CASE("strict admission claims only what the counts from before that upgrade have left") {
    MixedCluster net(rules_of_reference(), features_of_0_2);
    REQUIRE(net.ask(net.sides[0], "alice", 7));
    net.rules.rules[0].admission = Admission::strict;
    for (Net::Side& side : net.sides) side.engine->replace_rules(net.rules);
    net.upgrade();
    const Entry entry{"principal", "alice"};
    const Descriptor alice{std::span(&entry, 1)};
    int passed = 0;
    for (Net::Side& side : net.sides) {
      for (int i = 0; i < 3; ++i) {
        const CountedDecision decision = side.engine->decide({.descriptors = std::span(&alice, 1)}, net.now,
                                                             net.wall(), BeginsCall::yes, MayWait::yes);
        passed += decision.waiting == 0 && decision.allowed ? 1 : 0;
      }
    }
    net.pass(1s);
    for (Net::Side& side : net.sides)
      while (const auto late = side.engine->take_decided()) passed += late->decision().allowed ? 1 : 0;
    CHECK(passed == 3);
  }

  TEST_CASE("for a node of 0.6.0, a temporary override spells out what it inherits") {
    MixedCluster net(rules_with_lease(), features_of_0_6);
    const auto set = [&](const RuntimeOverride& what, std::optional<WallTime> expires_at) {
      EngineAdmin& admin = net.sides[0].engine->admin();
      REQUIRE(admin.set_override(what, expires_at, "", net.now, net.wall(), net.sides[0]));
      return admin.override_table().find(admin.override_table().place(what))->what;
    };
    const RuntimeOverride more_calls{.rule = "per-principal", .at_once = 9};
    set({.rule = "per-principal", .limits = {{50, 3600}}}, {});
    CHECK(set(more_calls, net.wall() + 1h).limits == std::vector<Limit>{{50, 3600}});
    net.upgrade();
    CHECK(set(more_calls, net.wall() + 1h).limits.empty());
  }

  TEST_CASE("a node of 0.6.0 that brings an override from an old disk is told of its deletion") {
    MixedCluster net(one_limit(10, 3600), features_of_0_6);
    Net::Side& node = net.sides[0];
    const RuntimeOverride what{.rule = "per-principal", .limits = {{50, 3600}}};
    REQUIRE(node.engine->admin().set_override(what, {}, "", net.now, net.wall(), node));
    const Net::Datagram old_copy = net.wire.back();
    net.pass(1s);
    REQUIRE(node.engine->admin().clear_override(what, "", net.now, net.wall(), node));
    net.pass(1s);
    wire::Decoder decoder(KeyedHash("starling").cluster_tag());
    REQUIRE(decoder.open(old_copy.bytes, Port::sync) == wire::Kind::overrides);
    wire::Overrides brought = *decoder.overrides().value();
    brought.sender = OriginId{3};
    brought.recipient = OriginId{1};
    REQUIRE(net.forge(node, brought, net.sides[2].address.address));
    REQUIRE_FALSE(net.wire.empty());
    REQUIRE(decoder.open(net.wire.back().bytes, Port::sync) == wire::Kind::overrides);
    CHECK(decoder.overrides().value()->entries.at(0).deleted);
  }
}

}  // namespace
}  // namespace starling
