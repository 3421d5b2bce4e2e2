// What a node admits without asking, and when it gives that up.
#include "strict_net.hpp"

namespace starling {

TEST_SUITE("strict.allowances") {
  TEST_CASE("the free part of a fixed window needs no packet") {
    StrictNet net(strict_fixed(1000), {});
    CHECK(net.offer("alice", 100).allowed);
    net.run(10ms);
    CHECK(net.claims_count() == 0);
  }

  TEST_CASE("the first full claim brings an allowance, and one more claim refills it when half is used") {
    StrictNet net(strict_sliding(1000), {});
    net.leave_home("alice");
    CHECK(net.request("alice").waited == 2ms);
    const auto use = [&](int count) {
      for (int i = 0; i < count; ++i) {
        REQUIRE(net.offer("alice").allowed);
        net.run(1ms);
      }
    };
    use(100);
    CHECK(net.claims_count() == 1);
    net.lose(wire::Kind::claim, 1);
    use(100);
    CHECK(net.claims_count() == 2);
  }

  TEST_CASE("the last hits of a limit go into no allowance") {
    StrictNet net(strict_sliding(3200), {});
    net.leave_home("alice");
    CHECK(net.request("alice", 3100).allowed);
    CHECK(net.counts().allowances == 0);
  }

  TEST_CASE("an allowance is forgotten a minute after its last use") {
    StrictNet net(strict_sliding(1000), {});
    net.leave_home("alice");
    net.request("alice");
    net.run(40s, 50ms);
    CHECK(net.offer("alice").allowed);
    net.run(58s, 50ms);
    CHECK(net.counts().allowances == 1);
    net.run(4s, 50ms);
    CHECK(net.counts().allowances == 0);
  }

  TEST_CASE("a free part that was given up is remembered only while it could come back") {
    StrictNet net(strict_fixed(100, 10), {});
    CHECK(net.ceiling(net.stake("alice", 100, 0)) == 0);
    net.run(2s);
    CHECK(net.counts().allowances == 1);
    SUBCASE("the window ends") {
      net.run(30s, 50ms);
    }
    SUBCASE("half of the limit is used") {
      net.request("alice", 50, 1);
      net.run(2s);
    }
    CHECK(net.counts().allowances == 0);
  }

  TEST_CASE("a free part that was given up under a raised limit does not come back") {
    StrictNet net(strict_fixed(100), {});
    REQUIRE(net.request("alice", 100, 1).allowed);
    for (Net::Side& side : net.sides) side.engine->replace_rules(strict_fixed(1000));
    CHECK(net.ceiling(net.stake("alice", 1000, 0)) == 0);
    net.run(2s);
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("no allowance outlasts a peer's claim under another limit") {
    StrictNet net(strict_sliding(1000), {});
    net.leave_home("alice");
    net.offer("alice");
    SUBCASE("it is being claimed") {
      net.run(1ms);
    }
    SUBCASE("it is granted") {
      net.run(2ms);
    }
    net.ceiling(net.stake("alice", 500, 500));
    net.run(2ms);
    CHECK(net.total(net.sides[0], "alice") == 1);
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("an allowance ends when any node gets other rules") {
    StrictNet net(strict_sliding(1000), {});
    net.leave_home("alice");
    net.request("alice");
    REQUIRE(net.offer("alice").allowed);
    SUBCASE("this node, also if the old limit comes back") {
      for (const Hits limit : {2000, 1000}) {
        net.engine(0).replace_rules(strict_sliding(limit));
        net.run(1ms);
      }
    }
    SUBCASE("a peer") {
      net.engine(1).replace_rules(strict_sliding(2000));
      net.run(2s);
    }
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("a joining node keeps no allowance when it is asked") {
    StrictNet net(strict_fixed(1000), {.nodes = 0});
    for (int i = 0; i < 3; ++i) net.add();
    net.is_lost = [](const auto& packet) { return packet.from == 2; };
    net.resolve();
    net.run_until([&] { return net.engine(0).counts().nodes_count == 2; });
    REQUIRE(net.engine(0).state() == EngineState::joining);
    CHECK(net.ceiling(net.stake("alice", 1000, 1000)) == 0);
  }

  TEST_CASE("a full table of allowances does not grow, and no claim is made to fill it") {
    StrictNet net(strict_fixed(1000), {.egress_bytes_per_s = 1U << 30U});
    wire::Claim question{.time = 1, .stakes = {25, net.stake("other", 1000, 0)}};
    for (std::uint64_t key = 0; key < Allowances::tickets_max;) {
      for (wire::Stake& each : question.stakes) each.key = CounterKey{++key};
      REQUIRE(net.tell(question));
    }
    net.wire.clear();
    for (int i = 0; i < 240; ++i) REQUIRE(net.offer("alice").allowed);  // nearly all of the free part
    net.run(5ms);
    CHECK(net.claims_count() == 0);
    CHECK_FALSE(net.ask(net.sides[0], "impatient", 600));
    net.run(5ms);
    CHECK(net.counts().allowances == Allowances::tickets_max);
  }

  TEST_CASE("under `deny`, no refill is claimed while a peer is silent") {
    RuleSet rules = strict_sliding(1000);
    rules.rules[0].when_isolated = WhenIsolated::deny;
    StrictNet net(rules, {.nodes = 3});
    net.request("alice");
    net.lose(wire::Kind::claim, 2);
    CHECK_FALSE(net.request("bob").allowed);
    net.packets.clear();
    for (int i = 0; i < 150; ++i) REQUIRE(net.offer("alice").allowed);
    net.run(5ms);
    CHECK(net.claims_count() == 0);
  }
}

}  // namespace starling
