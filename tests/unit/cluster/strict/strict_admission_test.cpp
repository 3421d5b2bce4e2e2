// Requests that wait: their order and their bounds.
#include "heap_bytes.hpp"
#include "strict_net.hpp"

namespace starling {

TEST_SUITE("strict.strict_admission") {
  TEST_CASE("a burst at all nodes gets exactly the limit") {
    for (const RuleSet& rules : {strict_fixed(100), strict_sliding(100)}) {
      StrictNet net(rules, {.nodes = 3, .delay = 1ms});
      for (std::size_t i = 0; i < 300; ++i) net.offer("alice", 1, i % 3);
      net.run(100ms);
      CHECK(net.counts().waiting == 0);
      CHECK(net.total(net.sides[0], "alice") == 100);
    }
  }

  TEST_CASE("the older request of a claim goes first, also behind a backlog") {
    StrictNet net(strict_sliding(1), {.egress_bytes_per_s = 40'000});
    for (std::size_t i = 0; i < wire::stakes_per_claim_max; ++i) net.offer(std::to_string(i));
    const CountedDecision older = net.offer("alice");
    net.offer("alice");
    CHECK(net.await(older).allowed);
  }

  TEST_CASE("in a full waiting room nothing more waits, until a client leaves") {
    StrictNet net(strict_sliding(3), {});
    REQUIRE(net.request("spent", 3).allowed);
    std::uint64_t last = 0;
    for (std::size_t i = 0; i < StrictAdmission::waiting_max; ++i) last = net.offer("alice").waiting;
    CHECK(net.offer("alice").waiting == 0);
    CHECK(net.offer("spent").waiting == 0);
    CHECK(net.engine(0).withdraw(last));
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("large requests fill the waiting room sooner") {
    StrictNet net(strict_sliding(3), {});
    const std::string caller(8000, 'a');
    for (int i = 0; i < 5000; ++i) net.offer(caller);
    CHECK(net.counts().waiting > 4000);
    CHECK(net.counts().waiting <= WaitingBounds::bytes_max / caller.size());
  }

  TEST_CASE("rules take turns for the places in a claim") {
    ClaimQueue queue;
    for (std::uint64_t number = 1; number < 100; ++number) queue.push(RuleTag{1}, number);
    queue.push(RuleTag{2}, 100);
    CHECK(queue.pop() == 1);
    CHECK(queue.pop() == 100);
  }

  TEST_CASE("decisions that nobody takes do not pile up without end") {
    StrictNet net(strict_sliding(1'000'000), {});
    for (const char* caller : {"alice", "bob"}) {
      for (std::size_t i = 0; i < StrictAdmission::waiting_max; ++i) net.offer(caller);
      net.run(2ms);
    }
    CHECK(net.offer("carol").waiting == 0);
    CHECK(net.engine(0).take_decided());
    CHECK(net.offer("carol").waiting > 0);
  }

  TEST_CASE("clients that leave a joining node leave no memory behind") {
    StrictNet net(strict_sliding(3), {.nodes = 0});
    net.add();
    net.offer("alice");
    net.run(1ms);
    const std::size_t before = heap_bytes();
    for (int i = 0; i < 50'000; ++i) REQUIRE(net.engine(0).withdraw(net.offer("alice").waiting));
    net.run(1100ms);
    REQUIRE(net.engine(0).state() == EngineState::joining);
    CHECK(heap_bytes() < before + 200'000);
  }

  TEST_CASE("open claims are bounded, and the more peers there are, the fewer") {
    for (const std::size_t nodes : {2, 17}) {
      StrictNet net(strict_sliding(3), {.nodes = nodes});
      for (int i = 0; i < 200; ++i) net.leave_home(std::to_string(i));
      net.lose(wire::Kind::claim, 1);
      for (int i = 0; i < 200; ++i) {
        net.offer(std::to_string(i));
        net.run(10us, 10us);
      }
      CHECK(net.claims_count() == (nodes == 2 ? 128 : 64));
    }
  }

  TEST_CASE("the refills of one turn are bounded") {
    StrictNet net(strict_sliding(1000), {.egress_bytes_per_s = 1U << 30U});
    net.count_callers(Refills::planned_max + 100, 1);
    net.run(2ms);
    CHECK(net.counts().allowances == Refills::planned_max);
  }

  TEST_CASE("hits that were far from the old limit are sent when the limit changes") {
    StrictNet net(strict_fixed(1000), {});
    REQUIRE(net.offer("alice", 5).allowed);
    net.engine(0).replace_rules(strict_fixed(10));
    net.run(1ms);
    CHECK(net.total(net.sides[1], "alice") == 5);
  }

  TEST_CASE("requests that a silent peer has held up earn no ban") {
    RuleSet rules = strict_sliding(3, 1);
    rules.rules[0].ban_s = {600};
    for (const bool is_silent : {false, true}) {
      StrictNet net(rules, {});
      if (is_silent) net.lose(wire::Kind::claim, 1);
      for (int i = 0; i < 4; ++i) net.offer("alice");
      net.run(3s);
      CHECK(net.request("alice").allowed == is_silent);
    }
  }

  TEST_CASE("a lost hit that arrives during a wait denies and bans only if the bucket is not yet refilled") {
    RuleSet rules = strict_fixed(5, 1);
    rules.rules[0].limits[0].burst = 1;
    rules.rules[0].ban_s = {600};
    for (const Duration pause : {400ms, 50ms}) {
      CAPTURE(pause.count());
      StrictNet net(rules, {});
      net.run(10s);

      // Node 0 misses two hits at node 1.
      net.lose(wire::Kind::delta, 1);
      REQUIRE(net.request("alice", 1, 1).allowed);
      net.run(400ms);
      const std::vector<StrictNet::Packet> before_second_hit = net.packets;
      REQUIRE(net.request("alice", 1, 1).allowed);
      net.run(pause);

      // While a request waits, it gets the first hit, and later the second.
      const CountedDecision offered = net.offer("alice");
      REQUIRE(offered.waiting != 0);
      for (const StrictNet::Packet& packet : before_second_hit)
        if (net.is_lost(packet)) net.hand_over(packet.datagram, 0);
      net.run(3ms);
      net.is_lost = nullptr;

      const bool is_honest = pause == 400ms;
      CHECK(net.await(offered).allowed == is_honest);
      CHECK(net.engine(0).counts().bans.begun == (is_honest ? 0 : 1));
    }
  }

  TEST_CASE("under `deny`, the only alternative of `quota_mode` denies while a node is missing") {
    RuleSet rules = strict_sliding(100);
    rules.rules[0].when_isolated = WhenIsolated::deny;
    rules.rules[0].quota_mode = true;
    StrictNet net(rules, {.nodes = 3});
    REQUIRE(net.request("alice").allowed);
    net.sides[2].engine.reset();
    net.run(10s);
    CHECK_FALSE(net.request("bob").allowed);
    CHECK(net.counts().denied_missing == 1);
  }
}

}  // namespace starling
