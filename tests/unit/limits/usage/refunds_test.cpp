#include "usage/refunds.hpp"

#include <doctest/doctest.h>

#include <chrono>

#include "../limiter/limiter_world.hpp"

namespace starling {
namespace {

using std::chrono::seconds;

/// 1,000 a minute for each principal.
struct Budget : LimiterWorld {
  explicit Budget(Algorithm algorithm = Algorithm::fixed_window)
      : LimiterWorld([algorithm] {
          RuleSet set = rule_set({rule("tokens", {matcher("principal", "*")}, {{1000, 60}})});
          set.rules[0].algorithm = algorithm;
          return set;
        }()) {}

  CountedDecision tell(Hits hits, bool is_refund) {
    views = {{.entries = alice, .hits = hits, .is_refund = is_refund}};
    return decide_views();
  }
  Hits charge(Hits hits) { return tell(hits, false).limits[0].used; }
  Hits give_back(Hits hits) { return tell(hits, true).limits[0].used; }
  Hits used() { return charge(0); }
};

TEST_SUITE("usage.refunds") {
  TEST_CASE("what is given back can be used again") {
    Budget budget;
    CHECK(budget.charge(800) == 800);
    CHECK(budget.give_back(500) == 300);
    CHECK(budget.used() == 300);
    CHECK(budget.charge(700) == 1000);
    CHECK_FALSE(budget.allows(alice));
    CHECK(budget.tell(100, true).allowed);  // also at the limit
    CHECK(budget.allows(alice));
  }

  TEST_CASE("nobody gets more back than was counted, or the next requests would be free") {
    Budget budget;
    budget.charge(300);
    CHECK(budget.give_back(500) == 0);
    budget.around.now += Refunds::charge_awaited + seconds(1);
    CHECK(budget.limiter.reports().settle({}, budget.around, budget.counters).empty());
    CHECK(budget.limiter.usage().refunds().waiting().empty());
    CHECK(budget.charge(200) == 200);
  }

  TEST_CASE("a refund that comes before its charge waits for it") {
    Budget budget;
    CHECK(budget.charge(1) == 1);
    CHECK(budget.give_back(501) == 0);
    CHECK(budget.charge(20) == 20);  // a new charge, so not the one that is awaited
    CHECK(budget.limiter.reports().settle({}, budget.around, budget.counters).empty());
    CHECK(budget.used() == 20);
    budget.join_into(0, OriginIndex{1}, 800);
    CHECK_FALSE(budget.limiter.reports().settle({}, budget.around, budget.counters).empty());
    CHECK(budget.used() == 320);
    CHECK(budget.limiter.usage().refunds().waiting().empty());
  }

  TEST_CASE("only so many refunds wait") {
    Refunds refunds;
    for (Hits i = 0; i < Refunds::waiting_max + 10; ++i) refunds.wait({.hits = i});
    CHECK(refunds.waiting().size() == Refunds::waiting_max);
    CHECK(refunds.waiting().front()->hits == 10);
  }

  TEST_CASE("a refund belongs to its window") {
    Budget budget;
    budget.charge(800);
    budget.give_back(500);
    budget.wall += seconds(60);
    CHECK(budget.used() == 0);
    CHECK(budget.charge(10) == 10);
  }

  TEST_CASE("with a sliding window the rest of the last window is less, too") {
    Budget kept(Algorithm::sliding_window);
    Budget given(Algorithm::sliding_window);
    kept.charge(800);
    given.charge(800);
    given.give_back(800);
    kept.wall += seconds(60);
    given.wall += seconds(60);
    CHECK(kept.used() > 0);
    CHECK(given.used() == 0);
  }

  TEST_CASE("other descriptors of the request count as usual") {
    Budget budget;
    budget.charge(100);
    budget.views = {{.entries = alice, .hits = 50, .is_refund = true}, {.entries = bob}};
    CHECK(budget.decide_views().allowed);
    CHECK(budget.used() == 50);
    CHECK(budget.status(bob, 0).used == 1);
  }

  TEST_CASE("a refund lets no other descriptor pass the limit") {
    Budget budget;
    budget.charge(1000);
    budget.views = {{.entries = alice, .hits = 1, .is_refund = true}, {.entries = alice}};
    CHECK_FALSE(budget.decide_views(5).allowed);
    CHECK(budget.used() == 999);
    CHECK(budget.decide_views(1).allowed);
    CHECK(budget.used() == 999);
  }

  TEST_CASE("without refunds there are no counters for them") {
    Budget budget;
    budget.charge(100);
    CHECK(budget.counters.counters_count() == 1);
    CHECK_FALSE(budget.limiter.usage().has_refunds());
  }

  TEST_CASE("the counter of a counter's refunds leads back to it") {
    const CounterId id{.key = CounterKey{42}, .window = {.length_s = 60, .id = {}}};
    CHECK(refunds_of(id) != id);
    CHECK(refunds_of(refunds_of(id)) == id);
  }
}

}  // namespace
}  // namespace starling
