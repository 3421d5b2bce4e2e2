#include "limiter/bans.hpp"

#include <doctest/doctest.h>

#include "written_world.hpp"

namespace starling {
namespace {

std::string banning(const std::string& more = "") {
  return WrittenWorld::each("limits: [{requests: 2, per: 1m}, {requests: 2, per: 10s}], ban: [5m, 1h, 1d]" +
                            more);
}

TEST_SUITE("limiter.bans") {
  TEST_CASE("each ban is longer, requests do not prolong it, and two quiet days forget the steps") {
    WrittenWorld world(banning());
    for (const std::uint64_t time_s : {300, 3600, 86'400}) {
      CHECK(world.passing(3) == 2);
      CHECK(world.last.tightest->denial == Denial::banned);
      CHECK(world.last.tightest->reset_ms == time_s * 1000);
      world.pass_ms(time_s * 1000 - 1);
      CHECK(world.passing(10) == 0);
      CHECK(world.last.charges.empty());
      CHECK(world.allows(bob));
      world.pass_ms(1);
    }
    world.passing(3);
    CHECK(world.last.tightest->reset_ms == 86'400'000);
    world.pass_ms(std::uint64_t{2} * 86'400'000);
    world.passing(3);
    CHECK(world.last.tightest->reset_ms == 300'000);
    CHECK(world.limiter.bans().totals().begun == 5);
  }

  TEST_CASE("learning mode and `ignoring` begin no ban, and let a banned caller pass") {
    WrittenWorld world(banning(", ignoring: [bob]"));
    CHECK(world.passing(9, bob) == 9);
    CHECK(world.passing(3) == 2);
    CHECK_FALSE(world.decide(std::vector<Entries>{alice, bob}).allowed);
    CHECK(world.limiter.bans().totals().begun == 1);
    world.limiter.set_runtime_overrides({live_learning("", true)});
    CHECK(world.decide(alice).learned);
  }

  TEST_CASE("a look, a report, too high a cost and the denial of another rule begin no ban") {
    WrittenWorld world(banning() +
                       ", {name: other, match: {principal: bob}, limits: [{requests: 0, per: 1s}]}");
    CHECK(world.passing(9, bob) == 0);
    CHECK_FALSE(world.allows(alice, 3));
    for (int i = 0; i < 3; ++i) world.send({}, {.entries = alice, .hits = 2});
    CHECK_FALSE(world.allows(alice, 0));
    CHECK(world.limiter.bans().totals().begun == 0);
  }

  TEST_CASE("a banned caller has nothing left, also when it reports the cost of a running call") {
    WrittenWorld world(WrittenWorld::each("limits: [{tokens: 9, per: 1s}], expected_cost: 1, ban: 5m"));
    CHECK(world.passing(3) == 3);
    world.send({}, {.entries = alice, .hits = 9});
    CHECK(world.passing(1) == 0);
    world.pass_ms(2000);
    const LimitStatus status = world.send({}, {.entries = alice, .hits = 1}).limits.front();
    CHECK(status.denial == Denial::banned);
    CHECK(status.remaining == 0);
  }

  TEST_CASE("a lift beats a longer ban that arrives late, and the next ban is a first one") {
    WrittenWorld world(banning());
    world.passing(3);
    const CounterId id = world.limiter.bans().id_of(world.decide(alice).applied.front(), world.wall);
    REQUIRE(world.limiter.bans().lift(id, world.wall, world.counters));
    const Ban late{.ends_s = ms_since_epoch(world.wall) / 1000 + 3600, .step = 2};
    REQUIRE(world.counters.join(OriginIndex{1}, id, late.bits(), {}, world.wall));
    CHECK(world.decide(alice).tightest->denial == Denial::limit);
    world.pass_ms(Bans::grace_s * 1000);
    CHECK(world.decide(alice).tightest->reset_ms == 300'000);
  }

  TEST_CASE("a flood of bans leaves other rules the table, and their own bans") {
    WrittenWorld world(banning() +
                       ", {name: other, match: {user: '*'}, limits: [{requests: 1, per: 1m}], ban: 1m}");
    for (int i = 0; i < 3000; ++i, world.pass_ms(2000)) {
      REQUIRE(world.passing(3, {{"principal", std::to_string(i)}}) == 2);
      world.counters.expire(world.wall, 1000, [](CounterRow, OriginIndex, Version) {});
    }
    CHECK(world.limiter.bans().totals().without_room > 0);
    for (int i = 0; i < 700; ++i) REQUIRE(world.status({{"user", std::to_string(i)}}).counted);
    CHECK(world.status({{"user", "1"}}).denial == Denial::banned);
  }

  TEST_CASE("`count_statuses` gives back only known other statuses, once, and only under its rule") {
    for (const std::string burst : {"", ", burst: 50"}) {
      WrittenWorld world(
          WrittenWorld::each("count_statuses: [401, 5xx], limits: [{requests: 50, per: 1h" + burst + "}]") +
          ", " + WrittenWorld::each("lease: 1m, limits: [{requests: 50, per: 1h}]", "all"));
      for (const std::uint16_t status : Statuses{401, 200, 503, 0, 403, 302}) {
        const std::string lease(world.decide(alice).lease);
        world.send({.lease = lease, .status = status});
        world.send({.lease = lease, .status = 200});
      }
      world.decide(alice, 0);
      CHECK(world.last.limits[0].used == 3);
      CHECK(world.last.limits[1].used == 6);
    }
  }
}

}  // namespace
}  // namespace starling
