#include "usage/rolling_window.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "../limiter/written_world.hpp"
#include "base/random.hpp"

namespace starling {
namespace {

/// One rolling rule for each principal. The clock begins at the start of an hour.
struct RollingWorld : WrittenWorld {
  explicit RollingWorld(const std::string& keys) : WrittenWorld(each(keys + ", algorithm: rolling_window")) {
    wall = WallTime(std::chrono::hours(500'000));
  }
  void advance(std::uint64_t ms) {
    pass_ms(ms);
    around.now += std::chrono::milliseconds(ms);
    around.wall = wall;
  }
  Hits used() { return status(alice, 0).used; }
};

TEST_SUITE("usage.rolling_window") {
  TEST_CASE("a hit counts for the window's length, and for at most a sixtieth longer") {
    RollingWorld world("limits: [{requests: 5, per: 1m}]");
    world.advance(58'400);
    REQUIRE(world.passing(6) == 5);
    CHECK(world.status(alice).reset_ms == 60'600);

    world.advance(60'599);
    CHECK(world.passing(1) == 0);
    world.advance(1);
    CHECK(world.passing(6) == 5);
  }

  TEST_CASE("drawn requests pass as a log of all hits says, and are told the exact wait") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      const Hits limit = 3 + random.below(20);
      const std::uint64_t length_ms = 1000 * (1 + random.below(100));
      RollingWorld world("limits: [{requests: " + std::to_string(limit) +
                         ", per: " + std::to_string(length_ms / 1000) + "s}]");

      std::vector<std::pair<WallTime, Hits>> log;
      const auto hits_within = [&](std::uint64_t ms) {
        Hits sum = 0;
        for (const auto& [at, hits] : log) sum += world.wall - at < std::chrono::milliseconds(ms) ? hits : 0;
        return sum;
      };
      for (int step = 0; step < 300; ++step) {
        world.advance(random.below(2 * length_ms / limit));
        const Hits hits = 1 + random.below(3);
        if (const LimitStatus status = world.status(alice, hits); !status.allowed) {
          REQUIRE(hits_within(length_ms + length_ms / 60 + 2) + hits > limit);
          world.advance(status.reset_ms - 1);
          REQUIRE_FALSE(world.allows(alice, hits));
          world.advance(1);
          REQUIRE(world.allows(alice, hits));
        }
        log.emplace_back(world.wall, hits);
        REQUIRE(hits_within(length_ms) <= limit);
      }
    }
  }

  TEST_CASE("hits whose slice has not arrived count until the next window ends") {
    RollingWorld world("limits: [{requests: 5, per: 1m}]");
    REQUIRE(world.allows(alice));
    world.join_into(0, OriginIndex{1}, 4);

    world.advance(119'999);
    CHECK(world.used() == 4);
    world.advance(1);
    CHECK(world.used() == 0);
  }

  TEST_CASE("a refund with a lease expires with its hit, and frees no later one") {
    RollingWorld world("limits: [{requests: 5, per: 1m}], count_statuses: [401]");
    const std::string lease(world.send({}).lease);
    world.advance(30'000);
    REQUIRE(world.passing(2) == 2);
    world.send({.lease = lease, .status = 200});
    CHECK(world.used() == 2);

    world.advance(40'000);
    CHECK(world.used() == 2);
  }

  TEST_CASE("in the next window, a refund still frees just its own hit") {
    RollingWorld world("limits: [{requests: 5, per: 1m}], count_statuses: [401]");
    world.advance(30'000);
    REQUIRE(world.passing(2) == 2);
    const std::string lease(world.send({}).lease);
    world.send({.lease = lease, .status = 200});

    world.advance(40'000);
    CHECK(world.used() == 2);
  }

  TEST_CASE("a refund that has expired with its hit does not shorten the wait") {
    RollingWorld world("limits: [{requests: 2, per: 1m}], count_statuses: [401]");
    const auto call = [&](std::uint16_t status) {
      const std::string lease(world.send({}).lease);
      world.send({.lease = lease, .status = status});
    };
    call(200);
    world.advance(30'000);
    call(401);
    call(401);
    CHECK(world.status(alice).reset_ms == 61'000);
  }

  TEST_CASE("while there is room, the reset is when the oldest hit stops counting") {
    RollingWorld world("limits: [{requests: 5, per: 30s}]");
    CHECK(world.status(alice).reset_ms == 30'500);
    world.advance(15'000);
    CHECK(world.status(alice).reset_ms == 15'500);
    CHECK(world.status(alice, 0).reset_ms == 15'500);

    // The first hit has left, and the second is in the previous window.
    world.advance(20'000);
    CHECK(world.status(alice).reset_ms == 10'500);
  }

  TEST_CASE("a cost that is reported with a lease counts for one window from its report") {
    RollingWorld world("limits: [{tokens: 1000, per: 1m}], lease: 5m");
    const std::string lease(world.send({}).lease);
    world.advance(10'000);
    const CallCost cost{.unit = LimitUnit::tokens, .hits = 700};
    world.send({.lease = lease, .costs = std::span(&cost, 1)});

    // The check has counted one of them.
    world.advance(60'000);
    CHECK(world.used() == 699);
    world.advance(1000);
    CHECK(world.used() == 0);
  }

  TEST_CASE("a count that an operator has set lasts until the next window ends, and the wait says so") {
    RollingWorld world("limits: [{requests: 5, per: 1m}]");
    world.advance(10'000);
    const Account account = world.send({}).applied.front().account();
    REQUIRE(world.limiter.usage().correct(std::span(&account, 1), 9, world.around, world.counters) ==
            Uncounted::none);
    CHECK(world.status(alice).reset_ms == 110'000);

    world.advance(109'999);
    CHECK(world.passing(1) == 0);
    world.advance(1);
    CHECK(world.passing(6) == 5);
  }

  TEST_CASE("a hit that a node gives back after its own pause stays given back in the next window") {
    RollingWorld world("limits: [{requests: 5, per: 1m}], count_statuses: [401], lease: 5m");
    REQUIRE(world.passing(3) == 3);
    world.advance(30'000);
    world.around.paused_for = std::chrono::seconds(2);
    REQUIRE(world.passing(2) == 2);
    world.around.paused_for = {};
    world.advance(2000);
    world.limiter.reports().settle({}, world.around, world.counters);
    REQUIRE(world.used() == 3);

    world.advance(40'000);
    CHECK(world.used() == 0);
  }

  TEST_CASE("slices that do not fit take no counter, and lift no limit") {
    RollingWorld world("limits: [{requests: 50, per: 1m}]");
    for (int second = 0; second < 60; ++second) {
      for (int caller = 0; caller < 100; ++caller) {
        const std::string name = std::to_string(caller);
        REQUIRE(world.allows({{"principal", name}}) == (second < 50));
      }
      world.advance(1000);
    }

    const TableUse use = world.counters.use();
    CHECK(use.counters == 100);
    CHECK(use.slices <= SliceRoom::rows_max_of(use.counters_max));
    CHECK(use.slices_refused == 5000 - use.slices);
    CHECK(world.counters.refused_count() == 0);

    // Only the hits with a slice expire early.
    world.advance(59'000);
    CHECK(world.status({{"principal", "0"}}, 0).used >= 50 - use.slices / 100 - 1);
  }

  TEST_CASE("a rule that begins or ceases to roll starts from zero") {
    const std::string limits = "limits: [{requests: 5, per: 1m}]";
    RollingWorld world(limits);
    REQUIRE(world.passing(3) == 3);
    world.replace_rules(WrittenWorld::parsed(WrittenWorld::each(limits + ", algorithm: sliding_window")));
    CHECK(world.used() == 0);

    // Another amount keeps the hits.
    world.replace_rules(WrittenWorld::parsed(
        WrittenWorld::each("limits: [{requests: 9, per: 1m}], algorithm: rolling_window")));
    CHECK(world.used() == 3);
  }
}

}  // namespace
}  // namespace starling
