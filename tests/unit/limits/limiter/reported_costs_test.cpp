/// Costs that are known only after the response: a check with `hits=0` before the call, and a report of the
/// cost after it.
#include <doctest/doctest.h>

#include "limiter_world.hpp"

namespace starling {
namespace {

const Entries user_alice{{"user", "alice"}};

/// A minute of 1,000 and a day of 2,500 tokens for each user.
RuleSet tokens() {
  return rule_set({rule("tokens", {matcher("user", "*")}, {{1000, 60}, {2500, 86'400}})});
}

struct Gateway {
  explicit Gateway(RuleSet rules) : world(std::move(rules)) {}

  bool may_begin(const Entries& entries) {
    world.views = {{.entries = entries, .hits = 0}};
    return world.decide_views().allowed;
  }
  Decision report(const Entries& entries, std::uint64_t hits) {
    world.views = {{.entries = entries, .hits = hits}};
    return world.decide_views();
  }
  Hits used(std::size_t limit) {
    world.views = {{.entries = user_alice, .hits = 0}};
    return world.decide_views().limits[limit].used;
  }

  LimiterWorld world;
};

TEST_SUITE("limiter.reported_costs") {
  TEST_CASE("a report that does not fit is counted, and ends the calls") {
    Gateway gateway(tokens());
    int calls = 0;
    while (calls < 20 && gateway.may_begin(user_alice)) {
      ++calls;
      gateway.report(user_alice, 300);
    }
    CHECK(calls == 4);
    CHECK(gateway.used(0) == 1200);
  }

  TEST_CASE("a question passes while at least 1 is left, and not at a limit of 0") {
    Gateway gateway(tokens());
    gateway.report(user_alice, 999);
    CHECK(gateway.may_begin(user_alice));
    gateway.report(user_alice, 1);
    CHECK_FALSE(gateway.may_begin(user_alice));
    CHECK_FALSE(Gateway(rule_set({rule("none", {matcher("user", "*")}, {{0, 60}})})).may_begin(user_alice));
  }

  TEST_CASE("every limit counts a report, also if another one is over") {
    Gateway gateway(tokens());
    gateway.report(user_alice, 1500);
    const Decision second = gateway.report(user_alice, 700);
    CHECK_FALSE(second.allowed);
    CHECK(second.exceeded);
    CHECK(gateway.used(0) == 2200);
    CHECK(gateway.used(1) == 2200);
    gateway.world.wall += std::chrono::seconds(60);
    CHECK(gateway.may_begin(user_alice));  // the day has 300 left
    CHECK(gateway.used(0) == 0);
    CHECK(gateway.used(1) == 2200);
  }

  TEST_CASE("only the hits that a descriptor brings along count when the request is denied") {
    LimiterWorld world(rule_set({rule("user", {matcher("user", "*")}, {{10, 60}}),  //
                                 rule("site", {matcher("site", "*")}, {{100, 60}})}));
    const Entries site{{"site", "s"}};
    world.views = {{.entries = user_alice, .hits = 11}, {.entries = site}};
    const Decision denied = world.decide_views();
    CHECK_FALSE(denied.allowed);
    CHECK(denied.exceeded);
    CHECK(denied.limits[0].used == 11);
    CHECK(denied.limits[1].used == 0);
  }

  TEST_CASE("a request that is denied beside a report is no report") {
    LimiterWorld world(rule_set({rule("user", {matcher("user", "*")}, {{10, 60}}),  //
                                 rule("site", {matcher("site", "*")}, {{0, 60}})}));
    const Entries site{{"site", "s"}};
    world.views = {{.entries = user_alice, .hits = 11}, {.entries = site}};
    const Decision denied = world.decide_views();
    CHECK_FALSE(denied.allowed);
    CHECK_FALSE(denied.exceeded);
    CHECK(denied.limits[0].exceeded);
    CHECK_FALSE(denied.limits[1].exceeded);
  }

  TEST_CASE("a rule counts all denied hits, or none") {
    RuleSet rules = tokens();
    rules.rules[0].count_denied = CountDenied::all;
    LimiterWorld all(rules);
    CHECK_FALSE(all.allows(user_alice, 1001));
    CHECK(all.status(user_alice, 0).rule == "not one limit");
    CHECK(all.decide(user_alice, 0).limits[0].used == 1001);
    rules.rules[0].count_denied = CountDenied::none;
    Gateway none(rules);
    CHECK_FALSE(none.report(user_alice, 1001).exceeded);
    CHECK(none.used(0) == 0);
  }

  TEST_CASE("the report that uses a limit up is published at once, those after it at leisure") {
    Gateway gateway(rule_set({rule("tokens", {matcher("user", "*")}, {{1000, 60}})}));
    const auto held_to = [&](std::uint64_t hits) {
      gateway.report(user_alice, hits);
      REQUIRE(gateway.world.last.charges.size() == 1);
      return gateway.world.last.charges[0].limit;
    };
    CHECK(held_to(900) == 1000);
    CHECK(held_to(200) == 1000);
    CHECK(held_to(200) == hits_max);
  }

  TEST_CASE("a node without a share of a small limit publishes a report at once all the same") {
    Rule small = rule("small", {matcher("user", "*")}, {{1, 60}});
    small.when_isolated = WhenIsolated::share;
    Gateway gateway(rule_set({small}));
    gateway.world.around.nodes_count = 3;
    gateway.world.around.known_count = 5;  // so the share of the three is 0, but the two may be gone
    gateway.report(user_alice, 100);
    REQUIRE(gateway.world.last.charges.size() == 1);
    CHECK(gateway.world.last.charges[0].limit == 1);
    gateway.report(user_alice, 100);
    CHECK(gateway.world.last.charges[0].limit == hits_max);
  }

  TEST_CASE("what costs more than the limit allows in a whole window can never pass") {
    LimiterWorld world(rule_set({rule("export", {matcher("user", "*")}, {{5, 1}, {5000, 60}})}));
    const Decision denied = world.decide(user_alice, 10);
    CHECK_FALSE(denied.allowed);
    CHECK(denied.limits[0].denial == Denial::cost);
    CHECK(denied.tightest == &denied.limits[0]);
    CHECK(world.allows(user_alice, 5));
    CHECK(world.decide(user_alice, 5).limits[0].denial == Denial::limit);
  }
}

}  // namespace
}  // namespace starling
