/// A flood of invented callers hurts only the rule that it hits, in each table that callers can fill.
#include <doctest/doctest.h>

#include <chrono>
#include <string>

#include "backup.hpp"
#include "base/random.hpp"
#include "net.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Rule `keys` is flooded. Rule `login` has the same window. Each counts by the key with its name.
RuleSet keys_and_login(Hits limit = 5) {
  RuleSet rules = one_limit(limit, 3600);
  rules.rules.push_back(rules.rules[0]);
  rules.rules[0].name = rules.rules[0].match[0].key = "keys";
  rules.rules[1].name = rules.rules[1].match[0].key = "login";
  return rules;
}

struct Flooded : Net {
  static constexpr std::uint32_t size = 1200;
  static constexpr std::size_t reserve = 100;

  explicit Flooded(RuleSet set, int nodes = 3) : Net(std::move(set)) {
    for (int i = 0; i < nodes; ++i) start();
    settle();
  }
  void start() {
    EngineOptions options = options_for(OriginId{sides.size() + 1});
    options.counters_max = size;
    options.components_max = 4 * size;
    add(options);
  }
  Engine& at(std::size_t side) { return *sides[side % sides.size()].engine; }

  /// The request is valid until the next one.
  Request about(std::string_view rule, std::string_view caller, Hits hits = 1) {
    entry = {rule, caller};
    descriptor = {.entries = std::span(&entry, 1)};
    return {.descriptors = std::span(&descriptor, 1), .hits = hits};
  }
  CountedDecision check(std::size_t side, std::string_view rule, std::string_view caller, Hits hits = 1) {
    return at(side).decide(about(rule, caller, hits), now, wall());
  }
  Uncounted report(std::size_t side, std::string_view lease, const CallCost& cost) {
    return at(side).decide({.lease = lease, .costs = std::span(&cost, 1)}, now, wall()).uncounted;
  }
  /// Returns how many have passed.
  int invent(std::size_t side, int callers) {
    int passed = 0;
    for (int i = 0; i < callers; ++i)
      passed += check(side, "keys", std::to_string(++invented)).allowed ? 1 : 0;
    return passed;
  }
  void flood() {
    for (std::size_t side = 0; side < sides.size(); ++side) invent(side, 2 * size);
    pass(seconds(1));
    for (const Side& side : sides) REQUIRE_FALSE(side.engine->has_room());
  }
  /// Of 30 requests that go round the nodes.
  int passed_of(std::string_view rule, std::string_view caller) {
    int passed = 0;
    for (std::size_t i = 0; i < 30; ++i) {
      passed += check(i, rule, caller).allowed ? 1 : 0;
      pass(milliseconds(2));
    }
    return passed;
  }

  Entry entry;
  Descriptor descriptor;
  int invented = 0;
};

TEST_SUITE("engine.flood") {
  TEST_CASE("another rule with the same window counts new callers on all nodes, also on one that joins") {
    RuleSet rules = keys_and_login();
    SUBCASE("they pass without room") {}
    SUBCASE("they are denied without room") {
      rules.rules[0].when_full = rules.rules[1].when_full = WhenFull::deny;
    }
    Flooded net(rules);
    net.flood();
    CHECK(net.invent(0, 10) == (rules.rules[0].when_full == WhenFull::deny ? 0 : 10));
    CHECK(net.passed_of("login", "alice") == 5);
    net.start();
    net.settle();
    REQUIRE_FALSE(net.at(3).has_room());
    CHECK(net.passed_of("login", "alice") == 0);
    CHECK(net.passed_of("login", "bob") == 5);
    for (std::size_t i = 2; i < Flooded::reserve; ++i)
      REQUIRE(net.check(0, "login", std::to_string(i)).limits[0].counted);
    CHECK(net.at(0).counts().table.counters == Flooded::size + Flooded::reserve);
    CHECK(net.at(0).counts().fullest_rule == "keys");
  }

  TEST_CASE("a rule that is added or renamed during a flood has room") {
    Flooded net(keys_and_login());
    net.flood();
    net.rules.rules[1].name = "sign-in";
    for (Net::Side& side : net.sides) side.engine->replace_rules(net.rules);
    CHECK(net.passed_of("login", "alice") == 5);
  }

  TEST_CASE("saved counts are read whole, although a new rule has made the reserves smaller") {
    Flooded net(keys_and_login(), 1);
    net.flood();
    for (std::size_t i = 0; i < Flooded::reserve; ++i) net.check(0, "login", std::to_string(i));
    const Backup backup = Backup::of_stopped(net, net.sides[0]);
    net.rules.rules.push_back(net.rules.rules[1]);
    net.rules.rules[2].name = net.rules.rules[2].match[0].key = "address";
    net.start();
    for (const auto& record : backup.records)
      CHECK(net.at(1).saver().restore(record, net.now, net.wall()).has_value());
    CHECK(net.at(1).counts().table.counters == Flooded::size + Flooded::reserve);
    CHECK(net.check(1, "address", "new").limits[0].counted);
  }

  TEST_CASE("callers that reach all of ten nodes use up the numbers, and known callers stay exact") {
    Flooded net(keys_and_login(), 10);
    REQUIRE(net.check(0, "keys", "alice").allowed);
    for (int caller = 0; caller < 600; ++caller) {
      for (std::size_t side = 0; side < 10; ++side) net.check(side, "keys", std::to_string(caller));
      if (caller % 20 == 0) net.pass(milliseconds(2));
    }
    const TableUse use = net.at(0).counts().table;
    CHECK(use.counters < Flooded::size / 2);
    CHECK(use.fill == 1);
    CHECK(net.passed_of("keys", "alice") == 4);
    CHECK(net.passed_of("login", "alice") == 5);
  }

  TEST_CASE("in the flooded rule a heavy caller gets the limit on each node, and no light one is denied") {
    RuleSet rules = keys_and_login(20);
    SUBCASE("fixed") {}
    SUBCASE("sliding") {
      rules.rules[0].algorithm = Algorithm::sliding_window;
    }
    SUBCASE("strict") {
      rules.rules[0].admission = Admission::strict;
    }
    Flooded net(rules, 2);
    net.flood();
    Random random(1);
    int heavy = 0;
    for (std::size_t i = 0; i < 200'000; ++i) {
      if (random.below(500) == 0) heavy += net.check(i, "keys", "heavy").allowed ? 1 : 0;
      if (net.invent(i, 1) != 1) FAIL("a caller's first request is denied");
    }
    CHECK(heavy >= 40);
    CHECK(heavy <= 44);
    REQUIRE(net.at(0).admin().correct(net.about("keys", "heavy"), "keys", 0, "", net.now, net.wall(),
                                      net.sides[0]) == 1U);
    net.pass(milliseconds(10));
    CHECK(net.check(1, "keys", "heavy", 20).allowed);
    CHECK_FALSE(net.check(1, "keys", "heavy").allowed);
  }

  TEST_CASE("a heavy caller without room is stopped by the costs of its calls, and by `at_once`") {
    RuleSet rules = keys_and_login(1000);
    rules.rules[0].lease_s = 60;
    rules.rules[0].unit = LimitUnit::tokens;
    rules.rules[0].at_once = 2;
    Flooded net(rules, 1);
    net.flood();
    REQUIRE(net.check(0, "keys", "heavy").allowed);  // like an invented caller, it holds nothing yet
    const std::string lease(net.check(0, "keys", "heavy").lease);
    const std::string other(net.check(0, "keys", "heavy").lease);
    CHECK_FALSE(net.check(0, "keys", "heavy").allowed);
    CHECK(net.report(0, lease, {.unit = LimitUnit::tokens, .hits = 999}) == Uncounted::full);
    CHECK(net.report(0, lease, {.unit = LimitUnit::tokens, .hits = 999}) == Uncounted::none);  // a repeat
    CHECK(net.at(0).peek(net.about("keys", "heavy"), net.now, net.wall()).allowed);
    net.report(0, other, {.unit = LimitUnit::tokens, .hits = 1});
    CHECK(net.check(0, "keys", "heavy").limits[0].denial == Denial::limit);
  }

  TEST_CASE("a known caller of the flooded rule gets its refunds, the ends of its calls and corrections") {
    RuleSet rules = keys_and_login(1000);
    rules.rules[0].lease_s = 60;
    rules.rules[0].at_once = 1;
    Flooded net(rules);
    const std::string lease(net.check(0, "keys", "alice", 1000).lease);
    net.pass(seconds(1));
    net.flood();
    CHECK(net.report(1, lease, {.hits = 997, .is_refund = true}) == Uncounted::none);
    net.pass(milliseconds(10));
    for (std::size_t side = 0; side < 3; ++side)
      CHECK(net.at(side).peek(net.about("keys", "alice", 997), net.now, net.wall()).allowed);
    REQUIRE(net.at(2).admin().correct(net.about("keys", "alice"), "keys", 77, "", net.now, net.wall(),
                                      net.sides[2]) == 1U);
    net.pass(milliseconds(10));
    CHECK(net.check(0, "keys", "alice", 0).limits[0].used == 77);
  }

  TEST_CASE("the cost of a call finds room in its own rule, while costs of invented callers come back") {
    RuleSet rules = keys_and_login(1000);
    for (Rule& rule : rules.rules) {
      rule.lease_s = 60;
      rule.expected_cost = 1;
      rule.limits[0].window_s = 5;
    }
    Flooded net(rules);
    const std::string lease(net.check(0, "login", "alice").lease);
    net.pass(seconds(5));  // the cost belongs to the next window
    net.flood();
    for (int i = 0; i < 1000; ++i)
      net.report(1, std::string(net.check(1, "keys", std::to_string(-i)).lease), {.hits = 1});
    CHECK(net.report(1, lease, {.hits = 1000}) == Uncounted::none);
    net.pass(milliseconds(10));
    CHECK_FALSE(net.check(2, "login", "alice").allowed);
  }

  TEST_CASE("marks of calls take no room from callers, and beyond their bound the oldest go") {
    RuleSet rules = keys_and_login();
    for (Rule& rule : rules.rules) {
      rule.limits.clear();
      rule.at_once = 1;
    }
    rules.rules[0].lease_s = 600;
    rules.rules[1].lease_s = 5;
    Flooded net(rules, 2);
    const auto end = [&](std::size_t side, const std::string& lease) {
      return net.at(side).decide({.lease = lease}, net.now, net.wall()).lease_end;
    };
    const std::string of_login(net.check(0, "login", "alice").lease);
    const std::string first(net.check(0, "keys", "busy").lease);
    end(0, first);
    end(0, of_login);
    std::string last;
    for (int call = 0; call < 40'000; ++call) {
      last = net.check(0, "keys", "busy").lease;
      if (end(0, last) != LeaseEnd::ended) FAIL("a call does not end");
      if (call % 1000 == 999) net.pass(milliseconds(20));
    }
    const TableUse use = net.at(0).counts().table;
    CHECK(use.counters == 4);
    CHECK(use.marks <= use.marks_max);
    CHECK(use.marks + use.marks_evicted == 2502);
    CHECK(end(0, last) == LeaseEnd::repeated);
    CHECK(end(0, of_login) == LeaseEnd::repeated);
    CHECK(end(0, first) == LeaseEnd::ended);
    net.pass(seconds(1));
    end(1, std::string(net.check(0, "login", "alice").lease));
    net.pass(milliseconds(10));
    CHECK(net.check(0, "login", "alice").allowed);
  }

  TEST_CASE("long: calls that never end fill the book of open calls, and another rule still ends its own") {
    RuleSet rules = keys_and_login();
    for (Rule& rule : rules.rules) {
      rule.limits.clear();
      rule.lease_s = 60;
    }
    rules.rules[0].at_once = 2'000'000;
    rules.rules[1].at_once = 1;
    Flooded net(rules, 1);
    for (int call = 0; call < 1'000'100; ++call) net.check(0, "keys", "busy");
    CHECK(net.at(0).counts().calls_open == 1'000'000);
    const std::string lease(net.check(0, "login", "alice").lease);
    CHECK_FALSE(net.check(0, "login", "alice").allowed);
    net.at(0).decide({.lease = lease}, net.now, net.wall());
    CHECK(net.check(0, "login", "alice").allowed);
  }

  TEST_CASE("requests that wait under one strict rule leave another room to wait") {
    RuleSet rules = keys_and_login(1);
    for (Rule& rule : rules.rules) rule.admission = Admission::strict;
    Flooded net(rules);
    const auto waits = [&](std::string_view rule, const std::string& caller) {
      return net.at(0)
                 .decide(net.about(rule, caller), net.now, net.wall(), BeginsCall::yes, MayWait::yes)
                 .waiting > 0;
    };
    std::size_t waiting = 0;
    while (waits("keys", std::to_string(waiting))) ++waiting;
    CHECK(waiting == WaitingBounds::requests_max);
    CHECK(waits("login", "alice"));
  }

  TEST_CASE("allowances of one strict rule leave another its free parts") {
    RuleSet rules = keys_and_login(1000);
    for (Rule& rule : rules.rules) rule.admission = Admission::strict;
    rules.rules[0].when_isolated = WhenIsolated::deny;  // Its claims ask the peer, and not only a home.
    Flooded net(rules, 0);
    for (std::uint64_t origin = 1; origin <= 2; ++origin) {
      EngineOptions options = net.options_for(OriginId{origin});
      options.counters_max = options.components_max = 1'000'000;
      net.add(options);
    }
    net.settle();
    // Each claim wants so much that the peer gives up its free part, and has to remember that.
    for (std::size_t caller = 0; caller < Allowances::tickets_max + 2000; ++caller) {
      net.at(0).decide(net.about("keys", std::to_string(caller), 490), net.now, net.wall(), BeginsCall::yes,
                       MayWait::yes);
      if (caller % 1000 != 999) continue;
      net.pass(milliseconds(20));
      while (net.at(0).take_decided()) {
      }
    }
    REQUIRE(net.at(1).counts().strict.allowances == Allowances::tickets_max);
    CHECK_FALSE(net.check(1, "keys", "bob").allowed);  // it would have to wait
    CHECK(net.check(1, "login", "alice").allowed);
  }

  TEST_CASE("`top` keeps the names of another rule") {
    Flooded net(keys_and_login(), 1);
    net.check(0, "login", "bob", 3);
    net.rules.rules[0].limits[0].window_s = 1;
    net.at(0).replace_rules(net.rules);
    for (int window = 0; window < 3; ++window) {
      net.invent(0, Flooded::size);
      net.pass(seconds(1));
    }
    const TopView top = net.at(0).admin().top({.rule = "login"}, net.now, net.wall(), net.sides[0]);
    REQUIRE(top.rows.size() == 1);
    CHECK(top.rows[0].principal == "login=bob");
  }

  TEST_CASE(
      "`top` of another rule finds a caller that only a peer knows, among the nameless ones of a flood") {
    Flooded net(keys_and_login(), 2);
    net.check(1, "login", "bob");
    for (int i = 0; i < 1000; ++i) net.check(1, "keys", std::to_string(i), 2);
    net.pass(seconds(9));
    const auto top = [&] {
      return net.at(0).admin().top({.rule = "login"}, net.now, net.wall(), net.sides[0]);
    };
    top();
    net.pass(milliseconds(10));
    CHECK(top().rows.size() == 1);
  }

  TEST_CASE("the bill of another rule stays complete, also that of its previous period") {
    RuleSet rules = keys_and_login();
    const Calendar day{.period = Period::day};
    for (Rule& rule : rules.rules)
      rule.limits = {Limit{5, envelope_s_of(Period::day), find_calendar(day).value()}};
    Flooded net(rules, 2);
    net.check(0, "login", "alice");
    net.pass(seconds(1));
    net.now += std::chrono::hours(24);
    net.pass(seconds(6));
    net.flood();
    net.check(1, "login", "bob");
    net.pass(seconds(9));
    for (const bool is_previous : {false, true}) {
      const UsagePage page =
          net.at(0).admin().usage({.rule = "login", .is_previous = is_previous}, net.now, net.wall()).value();
      CHECK(page.gaps.empty());
      REQUIRE(page.rows.size() == 1);
      CHECK(page.rows[0].principal == (is_previous ? "login=alice" : "login=bob"));
    }
    CHECK(net.at(0)
              .admin()
              .usage({.rule = "keys"}, net.now, net.wall())
              .value()
              .gaps.contains(UsageGap::uncounted));
  }
}

}  // namespace
}  // namespace starling
