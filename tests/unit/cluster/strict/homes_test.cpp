// The packets of short claims, and when a home refuses. Node 0 is the home or the asker.
#include "strict_net.hpp"

namespace starling {
namespace {

/// What node 0 answers as the home to a promise of a peer.
Hits total_after(StrictNet& net, std::size_t peer, wire::Stake stake, std::uint64_t view) {
  stake.is_promise = true;
  REQUIRE(net.tell(wire::Claim{.time = 1, .stakes = {stake}, .view = view}, peer));
  net.deliver();
  return net.claims(0, peer).back().ceilings.at(0).current;
}

Hits total_after(StrictNet& net, std::size_t peer, const wire::Stake& stake) {
  return total_after(net, peer, stake, net.view());
}

}  // namespace

TEST_SUITE("strict.homes") {
  TEST_CASE("a request asks only its home, and nobody if that is the node itself") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    CHECK(net.request(net.caller_at_home(0)).allowed);
    CHECK(net.claims(0, 1).empty());
    CHECK(net.claims(0, 2).empty());

    CHECK(net.request(net.caller_at_home(2)).allowed);
    CHECK(net.claims(0, 1).empty());
    CHECK(net.claims(0, 2).size() == 1);
    CHECK(net.counts().allowances == 0);
  }

  TEST_CASE("many counters of one home share datagrams, each of which fits with a seal and a relay") {
    StrictNet net(strict_sliding(5), {});
    for (int i = 0; i < 200; ++i) net.offer(std::to_string(i));
    net.run(2ms);
    CHECK(net.counts().waiting == 0);
    CHECK(net.claims(0, 1).size() <= 5);

    wire::Claim fullest = net.claims(0, 1).front();
    CHECK(fullest.stakes.size() == HomeQuestions::stakes_max);
    fullest.part = 1;
    fullest.relay_to = OriginId{3};
    wire::Sealer sealer(fullest.sender, "starling", {.keys = {wire::MasterKey{}}});
    CHECK(wire::Encoder(1, &sealer).encode(fullest).size() <= wire::datagram_bytes_max);
  }

  TEST_CASE("a strict bucket, and a rule with `when_isolated: deny`, ask all peers") {
    RuleSet rules = strict_fixed(1, 1);
    SUBCASE("bucket") {
      rules.rules[0].limits[0].burst = 2;
    }
    SUBCASE("deny") {
      rules.rules[0].when_isolated = WhenIsolated::deny;
    }
    StrictNet net(rules, {.nodes = 3});
    CHECK(net.request("alice").allowed);
    CHECK(net.claims(0, 1).size() == 1);
    CHECK(net.claims(0, 2).size() == 1);
  }

  TEST_CASE("a strict request between regions asks all peers at once") {
    StrictNet net(strict_sliding(5), {.nodes = 3, .delay = 20ms});
    CHECK(net.request(net.caller_at_home(2)).allowed);
    CHECK(net.claims(0, 1).size() == 1);
  }

  TEST_CASE(
      "a strict request at a node that is cut off is decided in time, although it asks its home first") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    const std::string caller = net.caller_at_home(2);
    net.lose(wire::Kind::claim, 0);
    const auto outcome = net.request(caller);
    CHECK(outcome.allowed);
    CHECK(outcome.waited < 375ms);
  }

  TEST_CASE("a strict request asks all peers while one has another limit, whose free part is larger") {
    StrictNet net(strict_fixed(1000), {.nodes = 3});
    for (const std::size_t node : {0, 1}) net.engine(node).replace_rules(strict_fixed(5));
    net.run(4s);

    const std::string caller = net.caller_at_home(1);
    REQUIRE(net.offer(caller, 4, 2).allowed);
    CHECK_FALSE(net.request(caller, 2).allowed);
  }

  TEST_CASE("a busy caller of a large limit leaves its home for an allowance, and then does not wait") {
    StrictNet net(strict_sliding(1000), {.nodes = 3});
    const std::string caller = net.caller_at_home(2);
    for (int i = 0; i < 3; ++i) REQUIRE(net.request(caller).allowed);
    CHECK(net.claims(0, 1).empty());

    REQUIRE(net.request(caller).allowed);
    for (int i = 0; i < 100; ++i) CHECK(net.offer(caller).allowed);
  }

  TEST_CASE("a bucket whose floor was lost with a hit does not take later hits for drained") {
    RuleSet rules = strict_fixed(1, 10);
    rules.rules[0].limits[0].burst = 5;
    rules.rules[0].admission = Admission::confirmed;
    StrictNet net(rules, {.nodes = 3});
    net.run(45s, 10ms);
    const std::string caller = net.caller_at_home(0);

    net.is_lost = [](const auto& packet) {
      return packet.kind == wire::Kind::delta && packet.from == 1 && packet.to == 0;
    };
    REQUIRE(net.request(caller, 2, 1).allowed);
    net.run(3ms);
    REQUIRE(net.request(caller, 3, 2).allowed);
    net.run(3ms);

    const CountedDecision offered = net.offer(caller);
    net.run(5ms);
    net.is_lost = nullptr;
    CHECK_FALSE(net.await(offered).allowed);
  }

  TEST_CASE("the total has the largest promise of each node, and the free parts of the others") {
    StrictNet net(strict_fixed(60), {.nodes = 3});
    CHECK(total_after(net, 1, net.stake("alice", 60, 15)) == 10 + 15 + 10);
    CHECK(total_after(net, 1, net.stake("alice", 60, 12)) == 10 + 15 + 10);
    CHECK(total_after(net, 2, net.stake("alice", 60, 20)) == 10 + 15 + 20);
  }

  TEST_CASE("an asker whose clock is behind is also told the promises of the next window") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    wire::Stake ahead = net.stake("alice", 5, 3);
    ++ahead.window_id.value;
    REQUIRE(total_after(net, 1, ahead) == 3);
    CHECK(total_after(net, 2, net.stake("alice", 5, 1)) == 4);
  }

  TEST_CASE("a promise whose hits have arrived counts once") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    const std::string caller = net.caller_at_home(0);
    REQUIRE(net.request(caller, 2, 1).allowed);
    net.run(1s);
    CHECK(total_after(net, 2, net.stake(caller, 5, 1)) == 3);
  }

  TEST_CASE("a promise that was not kept denies nothing") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    const std::string caller = net.caller_at_home(0);
    REQUIRE(total_after(net, 1, net.stake(caller, 5, 5)) == 5);
    CHECK(net.request(caller, 5).allowed);
  }

  TEST_CASE("a home refuses another view, and a counter of which it has seen a full claim") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    const wire::Stake stake = net.stake("alice", 5, 1);
    CHECK(total_after(net, 1, stake, net.view() + 1) == Homes::refusal.current);
    CHECK(total_after(net, 1, stake) == 1);
    net.ceiling(stake);
    CHECK(total_after(net, 2, stake) == Homes::refusal.current);
  }

  TEST_CASE("after a peer's probe, a home refuses until it has that peer's hits") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    net.lose(wire::Kind::delta, 1);
    REQUIRE(net.request(net.caller_at_home(1), 1, 1).allowed);
    net.add();  // The peers publish their hits once for each view.
    net.resolve();
    net.run(500ms);
    const wire::Stake stake = net.stake("alice", 5, 1);
    CHECK(total_after(net, 2, stake) == Homes::refusal.current);
    net.is_lost = nullptr;
    net.run(3s);
    CHECK(total_after(net, 2, stake) == 1);

    REQUIRE(net.tell(wire::Claim{}));
    CHECK(total_after(net, 2, stake) == Homes::refusal.current);
    net.run(1100ms);
    CHECK(total_after(net, 2, stake) == 1);
  }

  TEST_CASE("an answer from before a probe does not settle a home") {
    StrictNet net(strict_sliding(5), {});
    const wire::Claim stale{.is_answer = true,
                            .sent_ns = ns_of(net.now - 1ms),
                            .ceilings = {wire::Ceiling{}},
                            .view = net.view()};
    net.lose(wire::Kind::claim, 1);
    REQUIRE(net.tell(wire::Claim{}));
    REQUIRE(net.tell(stale));
    CHECK(total_after(net, 1, net.stake("alice", 5, 1)) == Homes::refusal.current);
  }

  TEST_CASE("an answer to a full claim includes an open short claim, although that is later") {
    StrictNet net(strict_sliding(5), {.nodes = 3});
    const std::string caller = net.caller_at_home(2);
    net.ceiling(net.stake("other", 5, 0));  // The next claim gets a later time than that of `ceiling`.
    net.lose(wire::Kind::claim, 2);
    net.offer(caller, 2);
    net.run(1ms);
    CHECK(net.ceiling(net.stake(caller, 5, 0)) == 2);
  }

  TEST_CASE("after a full claim, a sliding window asks all peers in two more windows") {
    for (const int windows_count : {2, 3}) {
      StrictNet net(strict_sliding(5, 1), {.nodes = 3});
      const std::string caller = net.caller_at_home(2);
      net.ceiling(net.stake(caller, 5, 0));
      net.run(1s * windows_count);
      net.packets.clear();
      CHECK(net.request(caller).allowed);
      CHECK(net.claims(0, 1).size() == (windows_count == 2 ? 1 : 0));
    }
  }

  TEST_CASE("a grant of a sliding window ends with the next one, as its marks assume") {
    StrictNet net(strict_sliding(1000, 1), {});
    net.leave_home("alice");
    REQUIRE(net.request("alice").allowed);
    net.run(1s);
    CHECK(net.offer("alice").allowed);
    net.run(1s);
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("after a promised claim, the next window returns to the home, which has the promise") {
    StrictNet net(strict_sliding(5, 1), {.nodes = 3});
    wire::Stake promised = net.stake("alice", 5, 4);
    promised.is_promise = true;
    net.ceiling(promised);
    CHECK(total_after(net, 2, net.stake("alice", 5, 1)) == Homes::refusal.current);

    net.run(1s);
    CHECK(total_after(net, 2, net.stake("alice", 5, 1)) == 1);
    CHECK(net.claims(0, 2).back().ceilings.at(0).previous == 4);
  }

  TEST_CASE("only a confirmed limit takes promised claims") {
    for (const Admission admission : {Admission::confirmed, Admission::strict}) {
      RuleSet rules = strict_sliding(5);
      rules.rules[0].admission = admission;
      StrictNet net(rules, {});
      net.leave_home("alice");
      CHECK(net.request("alice").allowed);
      CHECK(net.claims(0, 1).at(0).stakes.at(0).is_promise == (admission == Admission::confirmed));
    }
  }

  TEST_CASE("a home that is full of promises refuses, until their windows are over") {
    StrictNet net(strict_sliding(5, 1), {.egress_bytes_per_s = 1U << 30U});
    wire::Claim question{.time = 1, .stakes = {25, net.stake("other", 5, 1)}, .view = net.view()};
    for (std::uint64_t key = 0; key < Promises::counters_max;) {
      for (wire::Stake& each : question.stakes) each.key = CounterKey{++key};
      REQUIRE(net.tell(question));
    }
    net.wire.clear();
    CHECK(total_after(net, 1, net.stake("alice", 5, 1)) == Homes::refusal.current);
    net.run(20s, 10ms);
    CHECK(total_after(net, 1, net.stake("alice", 5, 1)) == 1);
  }
}

}  // namespace starling
