/// Counts that are set by hand.
#include <doctest/doctest.h>

#include "limiter_world.hpp"

namespace starling {
namespace {

struct CorrectionWorld : LimiterWorld {
  using LimiterWorld::LimiterWorld;

  std::vector<Limiter::Corrected> set(const Entries& entries, Hits used,
                                      std::string_view rule = "per-principal") {
    const Descriptor descriptor{entries};
    std::vector<Limiter::Corrected> corrected;
    around.wall = wall;
    limiter.set_used({.descriptors = std::span(&descriptor, 1), .hits = 0}, rule, used, around, counters,
                     corrected);
    return corrected;
  }
  Hits used(const Entries& entries) { return decide(entries, 0).limits[0].used; }
};

TEST_SUITE("limiter.corrections") {
  TEST_CASE("a count is lowered, raised and set to nothing, for one caller") {
    CorrectionWorld world(per_principal(10));
    world.decide(alice, 10);
    world.decide(bob, 4);
    CHECK_FALSE(world.allows(alice));
    for (const Hits wanted : {7, 3, 9, 0, 10, 0}) {
      const auto corrected = world.set(alice, wanted);
      REQUIRE(corrected.size() == 1);
      CHECK(corrected[0].after == wanted);
      CHECK(world.used(alice) == wanted);
    }
    CHECK(world.allows(alice, 10));
    CHECK_FALSE(world.allows(alice));
    CHECK(world.used(bob) == 4);
  }

  TEST_CASE("hits of other nodes are included, and later ones count") {
    CorrectionWorld world(per_principal(10));
    world.decide(alice, 2);
    world.join_into(0, OriginIndex{1}, 6);
    world.set(alice, 0);
    CHECK(world.used(alice) == 0);
    world.join_into(0, OriginIndex{1}, 9);
    CHECK(world.used(alice) == 3);
  }

  TEST_CASE("a sliding window begins anew, too") {
    RuleSet rules = per_principal(10);
    rules.rules[0].algorithm = Algorithm::sliding_window;
    CorrectionWorld world(std::move(rules));
    world.decide(alice, 10);
    world.wall += std::chrono::seconds(8);
    CHECK(world.used(alice) > 0);
    world.set(alice, 0);
    CHECK(world.used(alice) == 0);
  }

  TEST_CASE("other rules are left alone, and a rule that does not apply says so") {
    CorrectionWorld world(rule_set(
        {rule("per-principal", {matcher("principal", "*")}, {{10, 10}}), rule("all", {}, {{100, 10}})}));
    world.decide(alice, 5);
    world.set(alice, 0);
    CHECK(world.decide(alice, 0).limits[1].used == 5);
    CHECK(world.set({{"path", "/"}}, 0).empty());
    CHECK(world.set(alice, 0, "unknown").empty());
  }
}

}  // namespace
}  // namespace starling
