#include "limiter/queue.hpp"

#include <doctest/doctest.h>

#include <string>

#include "written_world.hpp"

namespace starling {
namespace {

/// A pool of one slot, which a call of bob has taken.
struct QueueWorld : WrittenWorld {
  struct Answer {
    bool allowed = false;
    std::uint64_t ticket = 0;
    std::uint32_t pause_ms = 0;
    std::string lease;
  };

  explicit QueueWorld(const std::string& more = "", const std::string& pool = "at_once: 1")
      : WrittenWorld("{name: gpu, match: {}, " + pool + ", lease: 10m, queue: 30s}" + more),
        running(ask(new_ticket, bob).lease) {
    REQUIRE_FALSE(running.empty());
  }
  Answer ask(std::uint64_t ticket = new_ticket, const Entries& caller = alice,
             std::uint32_t wait_ms = 60'000) {
    const CountedDecision decision = send({.delay_ms_max = wait_ms, .ticket = ticket}, {.entries = caller});
    return {decision.allowed, decision.ticket, decision.delay_ms, std::string(decision.lease)};
  }
  void free_slot() { send({.lease = running}); }

  std::string running;
};

TEST_SUITE("limiter.queue") {
  TEST_CASE("a request without a slot gets the time of its arrival as its ticket, and passes with it later") {
    QueueWorld world;
    const auto first = world.ask();
    CHECK_FALSE(first.allowed);
    CHECK(first.ticket == ms_since_epoch(world.wall));

    world.pass_ms(5000);
    CHECK(world.ask(first.ticket).ticket == first.ticket);
    world.free_slot();
    CHECK(world.ask(first.ticket).allowed);
  }

  TEST_CASE("a free slot is left to the oldest request, until that one has not asked for 400 ms") {
    QueueWorld world;
    const std::uint64_t older = world.ask().ticket;
    world.pass_ms(2000);
    CHECK(world.ask(older).pause_ms == 25);
    world.free_slot();

    const auto younger = world.ask();
    CHECK_FALSE(younger.allowed);
    CHECK(younger.pause_ms == 100);
    SUBCASE("the oldest asks") {
      CHECK(world.ask(older).allowed);
    }
    SUBCASE("the oldest has left") {
      world.pass_ms(300);
      CHECK_FALSE(world.ask(younger.ticket).allowed);
      world.pass_ms(100);
      CHECK(world.ask(younger.ticket).allowed);
    }
  }

  TEST_CASE("a wait ends with the rule's `queue`, or with the gateway's shorter wait") {
    QueueWorld world;
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(29'999);
    CHECK(world.ask(ticket).ticket == ticket);
    CHECK(world.ask(ticket, alice, 10'000).ticket == 0);
    world.pass_ms(1);
    CHECK(world.ask(ticket).ticket == 0);
  }

  TEST_CASE("a check without a ticket or without a wait is decided as without a queue") {
    QueueWorld world;
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(2000);
    world.ask(ticket);
    CHECK(world.ask(0).ticket == 0);
    CHECK(world.ask(new_ticket, alice, 0).ticket == 0);
    world.free_slot();
    CHECK(world.ask(0).allowed);
  }

  TEST_CASE("a ticket from the future counts as new, and an ancient one waits no longer") {
    QueueWorld world;
    CHECK(world.ask(ms_since_epoch(world.wall) + 1'000'000).ticket == ms_since_epoch(world.wall));
    CHECK(world.ask(1).ticket == 0);
  }

  TEST_CASE("waiting counts in no other limit, and as no denial") {
    QueueWorld world(", " + WrittenWorld::each("limits: [{requests: 2, per: 1h}], count_denied: all"));
    const std::uint64_t ticket = world.ask().ticket;
    for (int i = 0; i < 9; ++i) {
      world.pass_ms(25);
      REQUIRE(world.ask(ticket).ticket == ticket);
    }
    world.free_slot();
    REQUIRE(world.ask(ticket).allowed);
    CHECK(world.last.limits.back().used == 1);

    for (const RuleTally& tally : world.limiter.tallies().list())
      CHECK(tally.requests[static_cast<std::size_t>(RuleVerdict::denied)] == 0);
    CHECK(world.limiter.tallies().all_queues().requests == 1);
    CHECK(world.limiter.tallies().all_queues().pauses_ms == 250);
  }

  TEST_CASE("another limit decides on arrival and at the request's turn, and not in between") {
    QueueWorld world(", {name: rate, match: {}, limits: [{requests: 2, per: 1h}]}");
    const std::uint64_t ticket = world.ask().ticket;
    world.join_into(1, OriginIndex{1}, 1);
    world.pass_ms(100);

    CHECK(world.ask().ticket == 0);
    CHECK(world.ask(ticket).ticket == ticket);
    world.free_slot();
    const auto last = world.ask(ticket);
    CHECK_FALSE(last.allowed);
    CHECK(last.ticket == 0);
  }

  TEST_CASE("a request that waits for its caller's own slot keeps nobody from the shared ones") {
    std::string more;
    std::string pool = "at_once: 3";
    SUBCASE("a second queue") {
      more = ", " + WrittenWorld::each("at_once: 1, lease: 10m, queue: 30s");
    }
    SUBCASE("an override") {
      pool += ", overrides: [{match: {principal: bob}, at_once: 1}]";
    }
    QueueWorld world(more, pool);
    const std::uint64_t ticket = world.ask(new_ticket, bob).ticket;
    world.pass_ms(2000);
    REQUIRE(world.ask(ticket, bob).ticket == ticket);
    CHECK(world.ask().allowed);
  }

  TEST_CASE("a request with a head start overtakes only those that arrived less than that before it") {
    QueueWorld world("", "at_once: 1, overrides: [{match: {principal: alice}, head_start: 5s}]");
    std::uint64_t batch_waits_ms = 4000;
    SUBCASE("within") {}
    SUBCASE("beyond") {
      batch_waits_ms = 6000;
    }
    const std::uint64_t batch = world.ask(new_ticket, bob).ticket;
    world.pass_ms(batch_waits_ms);
    world.ask(batch, bob);
    const std::uint64_t user = world.ask().ticket;
    world.pass_ms(25);
    world.ask(batch, bob);
    world.ask(user);

    world.free_slot();
    const bool batch_is_first = batch_waits_ms > 5000;
    if (batch_is_first) CHECK_FALSE(world.ask(user).allowed);
    CHECK(world.ask(batch, bob).allowed == batch_is_first);
    CHECK(world.ask(user).allowed != batch_is_first);
  }

  TEST_CASE("requests with the same head start keep their order while the bar falls") {
    QueueWorld world("", "at_once: 1, overrides: [{match: {principal: alice}, head_start: 5m}]");
    const std::uint64_t older = world.ask().ticket;
    world.pass_ms(1000);
    const std::uint64_t younger = world.ask().ticket;
    world.ask(older);
    world.free_slot();

    world.pass_ms(25);
    CHECK_FALSE(world.ask(younger).allowed);
    CHECK(world.ask(older).allowed);
  }

  TEST_CASE("a head start does not shorten the time that a request may wait") {
    QueueWorld world("", "at_once: 1, overrides: [{match: {principal: alice}, head_start: 1m}]");
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(29'000);
    CHECK(world.ask(ticket).ticket == ticket);
  }

  TEST_CASE("a promise of renewals is accepted only for a slot") {
    WrittenWorld world(WrittenWorld::each("at_once: 9"));
    CHECK_FALSE(world.send({}).awaits_renewals);
    CHECK(world.send({.renews = true}).awaits_renewals);

    WrittenWorld budget(WrittenWorld::each("limits: [{tokens: 9, per: 1h}], expected_cost: 1"));
    CHECK_FALSE(budget.send({.renews = true}).awaits_renewals);
  }

  TEST_CASE("peers must get the bar at once, because it falls faster than the periodic flush comes") {
    QueueWorld world;
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(1000);
    world.ask(ticket);

    REQUIRE(world.last.charges.size() == 1);
    const Charge& bar = world.last.charges.front();
    CHECK(bar.limit == world.counters.value(bar.counter));
  }

  TEST_CASE("a request that lacks both its caller's slot and a shared one holds up only its caller's bar") {
    QueueWorld world(", " + WrittenWorld::each("at_once: 1, lease: 10m, queue: 30s"), "at_once: 2");
    REQUIRE(world.ask().allowed);
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(2000);
    REQUIRE(world.ask(ticket).ticket == ticket);

    world.free_slot();
    CHECK(world.ask(new_ticket, bob).allowed);
  }

  TEST_CASE("an older request raises a bar that a clock a little ahead has set") {
    QueueWorld world;
    const std::uint64_t now_ms = ms_since_epoch(world.wall);
    world.pass_ms(300);
    world.ask(now_ms);
    world.wall -= std::chrono::milliseconds(300);
    world.ask(now_ms - 5000);

    world.free_slot();
    CHECK_FALSE(world.ask(now_ms - 3000).allowed);
    CHECK(world.ask(now_ms - 5000).allowed);
  }

  TEST_CASE("a bar from a clock that is far ahead keeps no slot idle") {
    for (const int lead_ms : {900, 1100}) {
      QueueWorld world;
      const std::uint64_t ticket = world.ask().ticket;
      world.pass_ms(5000);
      world.ask(ticket);

      world.wall -= std::chrono::milliseconds(lead_ms);
      world.free_slot();
      CHECK(world.ask().allowed == (lead_ms > 1000));
    }
  }

  TEST_CASE("a ban ends the wait of a request, although other limits decide only at its turn") {
    QueueWorld world(
        ", {name: door, match: {principal: '*'}, limits: [{requests: 1, per: 1h}], count_statuses: [401], "
        "ban: 1h}");
    const std::uint64_t ticket = world.ask().ticket;
    world.pass_ms(2000);
    REQUIRE(world.ask(ticket).ticket == ticket);

    // Further requests of the caller come through a gateway that cannot wait, and one of them fails.
    world.free_slot();
    world.send({.lease = world.ask(0).lease, .status = 401});
    REQUIRE(world.ask(0, {{.key = "principal", .value = "carol"}}).allowed);
    REQUIRE_FALSE(world.ask(0).allowed);
    REQUIRE(world.last.has_banned);

    CHECK(world.ask(ticket).ticket == 0);
  }

  TEST_CASE("a joining node hands out no slot") {
    QueueWorld world;
    world.free_slot();
    world.around.is_joining = true;
    CHECK(world.ask().ticket > 0);
  }

  TEST_CASE("a limit of 0 and learning mode never wait") {
    QueueWorld paused("", "at_once: 1, overrides: [{match: {principal: alice}, at_once: 0}]");
    CHECK(paused.ask().ticket == 0);
    QueueWorld learning("", "at_once: 1, learning: true");
    CHECK(learning.ask().allowed);
  }
}

}  // namespace
}  // namespace starling
