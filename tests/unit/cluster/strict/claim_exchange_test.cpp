// The packets of claims: how soon they go, and how many.
#include "strict_net.hpp"

namespace starling {

TEST_SUITE("strict.claim_exchange") {
  TEST_CASE("a second attempt follows at once, and makes peers publish their hits") {
    StrictNet net(strict_fixed(1000), {});
    net.leave_home("alice");
    REQUIRE(net.offer("alice", 1, 1).allowed);
    const auto outcome = net.request("alice", 1000);
    CHECK_FALSE(outcome.allowed);
    CHECK(outcome.waited <= 4ms);
  }

  TEST_CASE("repeated questions keep to the egress limit") {
    StrictNet net(strict_sliding(1000), {.egress_bytes_per_s = 20'000});
    for (std::size_t i = 0; i < wire::stakes_per_claim_max; ++i) {
      net.leave_home(std::to_string(i));
      net.run(100ms);
    }
    net.lose(wire::Kind::claim, 1);
    for (std::size_t i = 0; i < wire::stakes_per_claim_max; ++i) net.offer(std::to_string(i));
    net.run(200ms);
    // Half of the limit for 200 ms, and what the bucket holds, are three full packets.
    CHECK(net.claims(0, 1).size() >= 2);
    CHECK(net.claims(0, 1).size() <= 3);
  }

  TEST_CASE("answers and relayed questions keep to the egress limit") {
    StrictNet net(strict_sliding(1000), {.nodes = 3, .egress_bytes_per_s = 20'000});
    wire::Claim question{.time = 1, .stakes = {wire::stakes_per_claim_max, net.stake("alice", 1000, 0)}};
    SUBCASE("answers") {}
    SUBCASE("relayed questions") {
      question.relay_to = StrictNet::origin(2);
    }
    const std::uint64_t before = net.sent(0, Purpose::claim_answer);
    for (int i = 0; i < 100; ++i) REQUIRE(net.tell(question));
    CHECK(net.sent(0, Purpose::claim_answer) > before);
    CHECK(net.sent(0, Purpose::claim_answer) <= before + 4);
  }

  TEST_CASE("claims are still answered after a peer has sent the largest Lamport time") {
    StrictNet net(strict_sliding(1000), {});
    REQUIRE(net.tell(wire::Claim{.time = wire::claim_number_max}));
    CHECK(net.request(net.caller_at_home(1)).waited == 2ms);
  }

  TEST_CASE("answers that arrive after the window's end grant nothing") {
    // The grant of a sliding window outlives it, but these answers were not compared with the new window's
    // hits.
    StrictNet net(strict_sliding(1000, 1), {.delay = 20ms});
    net.run_until([&] { return Window::at(net.wall(), 1).remaining_ms(net.wall()) == 10; });
    const CountedDecision offered = net.offer("alice");
    net.run(60ms);
    CHECK(net.counts().waiting == 1);
    CHECK(net.counts().allowances == 0);

    CHECK(net.await(offered).allowed);
    CHECK(net.claims(0, 1).back().stakes.at(0).window_id == Window::at(net.wall(), 1).id);
  }

  TEST_CASE("an open full claim keeps its answers when a node joins, and asks that node at once") {
    StrictNet net(strict_sliding(1000), {.nodes = 3});
    net.leave_home("alice");
    net.lose(wire::Kind::claim, 2);
    net.offer("alice");
    net.run(31ms);
    net.add();
    net.resolve();
    net.run_until([&] { return net.engine(0).counts().nodes_count == 4; });
    net.run(1ms);
    CHECK(net.claims(0, 1).size() == 1);
    CHECK(net.claims(0, 3).size() == 1);
  }
}

}  // namespace starling
