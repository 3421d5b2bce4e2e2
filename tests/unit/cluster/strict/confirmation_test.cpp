// When the default gives up its proof, and how that is counted.
#include "strict_net.hpp"

namespace starling {
namespace {

/// It has no free part, and too little room for an allowance.
RuleSet small_default() {
  RuleSet rules = strict_sliding(3);
  rules.rules[0].admission = Rule{}.admission;
  return rules;
}

RuleSet default_bucket(Limit limit) {
  RuleSet rules = small_default();
  rules.rules[0].algorithm = Algorithm::fixed_window;
  rules.rules[0].limits = {limit};
  return rules;
}

ConfirmationCounts confirmation_of(StrictNet& net) {
  return net.engine(0).counts().confirmation;
}

/// Requires that so many requests have passed unconfirmed, all for this reason.
void check_unconfirmed(StrictNet& net, Unconfirmed reason, std::uint64_t count) {
  decltype(ConfirmationCounts::unconfirmed) expected{};
  expected[static_cast<std::size_t>(reason)] = count;
  CHECK(confirmation_of(net).unconfirmed == expected);
}

}  // namespace

TEST_SUITE("strict.confirmation") {
  TEST_CASE("a confirmed request waits for one round trip, and counts in no figure of strict limits") {
    StrictNet net(small_default(), {});
    const CountedDecision offered = net.offer(net.caller_at_home(1));
    CHECK(net.counts().waiting == 0);
    CHECK(net.await(offered).allowed);

    CHECK(confirmation_of(net).waited == 1);
    CHECK(confirmation_of(net).waited_for == 1ms);
    CHECK_FALSE(confirmation_of(net).obstacle);
    check_unconfirmed(net, Unconfirmed::timeout, 0);
    CHECK(net.counts().waited == 0);
    CHECK(net.counts().decided == 0);
  }

  TEST_CASE("what the known counts deny does not wait") {
    StrictNet net(small_default(), {});
    REQUIRE(net.request("alice", 3).allowed);
    const CountedDecision decision = net.offer("alice");
    CHECK(decision.waiting == 0);
    CHECK_FALSE(decision.allowed);
  }

  TEST_CASE("a node without peers neither waits nor counts a request as unconfirmed") {
    StrictNet net(small_default(), {.nodes = 1});
    CHECK(net.offer("alice").allowed);
    CHECK(net.ask(net.sides[0], "alice"));
    check_unconfirmed(net, Unconfirmed::timeout, 0);
  }

  TEST_CASE("after 50 ms in vain the request passes, and for 500 ms no other one waits") {
    StrictNet net(small_default(), {});
    const std::string caller = net.caller_at_home(1);
    net.lose(wire::Kind::claim, 1);
    CHECK(net.request(caller).allowed);
    CHECK(confirmation_of(net).waited_for == 50ms);
    check_unconfirmed(net, Unconfirmed::timeout, 1);

    net.is_lost = nullptr;
    net.run(498ms);
    CHECK(confirmation_of(net).obstacle == Unconfirmed::backoff);
    CHECK(net.offer("bob", 3).allowed);
    CHECK_FALSE(net.offer("bob").allowed);
    CHECK(confirmation_of(net)[Unconfirmed::backoff] == 1);

    net.run(2ms);
    CHECK_FALSE(confirmation_of(net).obstacle);
    CHECK(net.offer("carol").waiting > 0);
  }

  TEST_CASE("a request waits at most half of its gateway's timeout") {
    for (const auto& [timeout_ms, wait] : {std::pair(20U, 10ms), std::pair(UINT32_MAX, 50ms)}) {
      StrictNet net(small_default(), {});
      const std::string caller = net.caller_at_home(1);
      net.lose(wire::Kind::claim, 1);
      const Entry entry{"principal", caller};
      const Descriptor descriptor{std::span(&entry, 1)};
      const Request request{.descriptors = std::span(&descriptor, 1), .timeout_ms = timeout_ms};
      CHECK(net.await(net.engine(0).decide(request, net.now, net.wall(), BeginsCall::yes, MayWait::yes))
                .allowed);
      CHECK(confirmation_of(net).waited_for == wait);
    }
  }

  TEST_CASE("a request that a late peer has pushed into the next window earns its caller no ban") {
    RuleSet rules = default_bucket({.requests = 3, .window_s = 1});
    rules.rules[0].ban_s = {600};
    for (const bool is_late : {false, true}) {
      StrictNet net(rules, {});
      net.run(10s);
      const std::string caller = net.caller_at_home(1);
      net.run_until([&] { return Window::at(net.wall(), 1).remaining_ms(net.wall()) == 30; });
      if (is_late) net.lose(wire::Kind::claim, 1);
      REQUIRE(net.request(caller).allowed);
      net.is_lost = nullptr;
      net.run(100ms);

      // The honest caller sends as much as its limit allows, and the other one sends more.
      for (int i = 0; i < (is_late ? 3 : 4); ++i) net.request(caller);
      CHECK(net.engine(0).counts().bans.begun == (is_late ? 0 : 1));
    }
  }

  TEST_CASE("a request that passes unconfirmed spends the allowance too") {
    RuleSet rules = small_default();
    rules.rules[0].limits[0].requests = 1000;
    StrictNet net(rules, {});
    REQUIRE(net.ask(net.sides[0], "alice", 5));
    net.leave_home("alice");
    REQUIRE(net.request("alice").allowed);
    REQUIRE(net.offer("alice").allowed);

    REQUIRE(net.ask(net.sides[0], "alice", 900));
    CHECK(net.offer("alice").waiting > 0);
  }

  TEST_CASE("a strict limit beside a confirmed one keeps its whole wait") {
    RuleSet rules = small_default();
    rules.rules.push_back(strict_sliding(3).rules[0]);
    rules.rules[1].name = "strict";
    StrictNet net(rules, {});
    net.is_lost = [](const auto& packet) { return packet.kind == wire::Kind::claim; };
    net.tell(wire::Claim{}).value();  // The probe unsettles node 0, so no claim ends there.

    const CountedDecision offered = net.offer("alice");
    net.run(100ms);
    CHECK(net.counts().waiting == 1);
    net.is_lost = nullptr;
    CHECK(net.await(offered).allowed);
    check_unconfirmed(net, Unconfirmed::timeout, 1);
    CHECK(net.counts().passed_unproved == 0);
  }

  TEST_CASE("claims go on without a silent peer, and their requests count as unconfirmed") {
    StrictNet net(small_default(), {.nodes = 3});
    const std::string caller = net.caller_at_home(2);
    net.lose(wire::Kind::claim, 2);
    net.request(caller);
    net.run(600ms);
    REQUIRE(net.counts().silent_peers == 1);

    const auto outcome = net.request(caller);
    CHECK(outcome.allowed);
    CHECK(outcome.waited == 2ms);
    CHECK(confirmation_of(net)[Unconfirmed::missing_node] == 1);
  }

  TEST_CASE("beside a peer in another region, no request waits") {
    StrictNet net(small_default(), {.delay = 20ms});
    CHECK(net.offer("alice").allowed);
    check_unconfirmed(net, Unconfirmed::far_peer, 1);
    CHECK(confirmation_of(net).obstacle == Unconfirmed::far_peer);
  }

  TEST_CASE("a joining node decides at once") {
    StrictNet net(small_default(), {.nodes = 0});
    for (int i = 0; i < 3; ++i) net.add();
    net.is_lost = [](const auto& packet) { return packet.from == 2; };
    net.resolve();
    net.run_until([&] { return net.engine(0).counts().nodes_count == 2; });
    CHECK(net.offer("alice").allowed);
    check_unconfirmed(net, Unconfirmed::joining, 1);
  }

  TEST_CASE("a program that cannot wait is not denied for that, and a check without hits needs no proof") {
    StrictNet net(small_default(), {});
    CHECK(net.ask(net.sides[0], "alice"));
    CHECK(net.ask(net.sides[0], "alice", 0));
    check_unconfirmed(net, Unconfirmed::cannot_wait, 1);
  }

  TEST_CASE("a full waiting room denies nobody") {
    StrictNet net(small_default(), {});
    for (std::size_t i = 0; i < StrictAdmission::waiting_max; ++i) net.offer("alice");
    CHECK(net.offer("bob").allowed);
    check_unconfirmed(net, Unconfirmed::crowded, 1);
    CHECK(net.counts().crowded_out == 0);
  }

  TEST_CASE("a caller for whom the table has no room does not wait") {
    StrictNet net(small_default(), {.counters_max = 100});
    net.count_callers(200, 1);
    CHECK(net.offer("alice").allowed);
    CHECK(confirmation_of(net)[Unconfirmed::table_full] == 1);
  }

  TEST_CASE("a bucket with `delay` makes no claim") {
    StrictNet net(default_bucket({.requests = 1, .window_s = 1, .burst = 1, .delay_ms = 5000}), {});
    CHECK(net.offer("alice").allowed);
    check_unconfirmed(net, Unconfirmed::credit, 1);
  }

  TEST_CASE("a bucket claims all room but what it regains in 10 ms") {
    StrictNet net(default_bucket({.requests = 1000, .window_s = 1, .burst = 50}), {});
    REQUIRE(net.ask(net.sides[0], "alice", 39));
    CHECK(net.offer("alice").waiting > 0);
    REQUIRE(net.ask(net.sides[0], "alice"));
    CHECK(net.offer("alice").allowed);
    CHECK(confirmation_of(net)[Unconfirmed::fast_refill] == 1);
  }
}

}  // namespace starling
