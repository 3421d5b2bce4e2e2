#include "limiter/operator_views.hpp"
#include "written_world.hpp"

namespace starling {
namespace {

/// A bucket of 100 for all, and a shrinking 100 for each principal. Each argument has further keys.
std::string sharing(const std::string& of_each = "", const std::string& of_shared = "") {
  return WrittenWorld::each(
             "limits: [{requests: 100, per: 1m}], algorithm: sliding_window, shrinks_with: all" + of_each) +
         ", {name: all, match: {}, limits: [{requests: 100, per: 1m, burst: 100}]" + of_shared + "}";
}

/// With 39 left in the bucket, the limit is ceil(100 x 0.78 x 0.78) = 61.
constexpr int share_of_one = 61;

TEST_SUITE("limiter.fair_shares") {
  TEST_CASE("a heavy caller is crowded for a second, is not banned, and leaves room for a quiet one") {
    WrittenWorld world(sharing(", ban: 1h"));
    CHECK(world.passing(50) == 50);
    CHECK(world.decide(alice, 0).limits[0].shrunk_by == 0);
    CHECK(world.passing(300) == share_of_one - 50);
    const LimitStatus& denied = *world.last.tightest;
    CHECK(denied.denial == Denial::crowded);
    CHECK(denied.limit == 100);
    CHECK(denied.remaining == 0);
    CHECK(denied.reset_ms == 1000);
    CHECK(world.decide(bob).limits[0].remaining == 58 - 1);  // with 38 left
    CHECK(world.passing(9, bob) == 9);
    world.pass_ms(10'000);
    CHECK(world.allows(alice));
  }

  TEST_CASE("a request may cost more than the rest of the share, and a report is never crowded") {
    WrittenWorld world(sharing());
    CHECK(world.passing(60) == 60);
    CHECK(world.allows(alice, 20));
    CHECK(world.last.tightest->reset_ms == 1000);
    CHECK_FALSE(world.allows(alice, 0));
    CHECK(world.send({.is_report = true}, {.entries = alice, .hits = 5}).allowed);
    CHECK(world.send({}, {.entries = alice, .hits = 40, .is_refund = true}).allowed);
    CHECK(world.decide(alice).limits[0].used == 46);
  }

  TEST_CASE("nothing shrinks by a bucket that learns, or does not limit this caller") {
    for (const char* keys :
         {", learning: true", ", overrides: [{match: {principal: alice}, unlimited: true}]"})
      CHECK(WrittenWorld(sharing("", keys)).passing(300) == 100);
  }

  TEST_CASE("in learning mode only the heavy caller would be denied") {
    for (const char* keys : {", learning: true", ", learning: true, expected_cost: 1"}) {
      WrittenWorld world(sharing(keys, keys));
      CHECK(world.passing(share_of_one) == share_of_one);
      CHECK_FALSE(world.last.learned);
      CHECK(world.decide(alice).limits[0].denial == Denial::crowded);
      CHECK(world.last.learned);
      CHECK(world.passing(300) == 300);
      CHECK_FALSE(world.decide(bob).learned);
    }
  }

  TEST_CASE("under lasting overload, learning mode predicts each verdict") {
    WrittenWorld enforced(sharing());
    WrittenWorld learning(sharing(", learning: true", ", learning: true"));
    for (int i = 0; i < 2000; ++i, enforced.pass_ms(100), learning.pass_ms(100)) {
      const Entries& caller = i % 4 == 0 ? bob : alice;
      REQUIRE(learning.decide(caller).learned == !enforced.allows(caller));
    }
  }

  TEST_CASE("an empty bucket itself denies a caller that has used nothing") {
    WrittenWorld world(sharing());
    CHECK(world.allows(alice, 100));
    CHECK(world.decide(bob).tightest->rule == "all");
  }

  TEST_CASE("running calls count on both sides") {
    WrittenWorld world(sharing(", expected_cost: 5", ", expected_cost: 5"));
    CHECK(world.passing(30) == 13);
    CHECK(world.last.tightest->denial == Denial::crowded);
    CHECK(world.allows(bob));
  }

  TEST_CASE("views get the part of the caller's own bucket, or nothing") {
    WrittenWorld world(sharing("", ", by: [model]"));
    const Entries large{{"model", "large"}, {"principal", "alice"}};
    const auto part_of = [&](const Entries& entries) {
      return present_part_of(world.limiter, 0, {.entries = entries}, world.around, world.counters);
    };
    CHECK(world.allows(large, 75));
    CHECK(part_of(large) == 0.25);
    CHECK(part_of({{"model", "small"}}) == 1);
    CHECK_FALSE(part_of(alice));
  }
}

}  // namespace
}  // namespace starling
