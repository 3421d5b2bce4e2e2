/// Calls that run, among several nodes: how many at the same time, and what they will cost.
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <string>

#include "net.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

RuleSet slots(Hits at_once, std::uint32_t lease_s = 60) {
  RuleSet rules = RuleSet::built_in();
  rules.rules[0].limits.clear();
  rules.rules[0].at_once = at_once;
  rules.rules[0].lease_s = lease_s;
  return rules;
}

RuleSet budget(Hits tokens, Hits expected_cost) {
  RuleSet rules = one_limit(tokens, 3600);
  rules.rules[0].expected_cost = expected_cost;
  rules.rules[0].lease_s = 60;
  return rules;
}

struct Calls3 : Net {
  explicit Calls3(RuleSet set, int nodes = 3) : Net(std::move(set)) {
    for (int i = 0; i < nodes; ++i) add();
    settle();
  }
  CountedDecision ask_at(std::size_t side, Hits hits = 1, std::string_view principal = "alice") {
    const Entry entry{"principal", principal};
    const Descriptor descriptor{std::span(&entry, 1)};
    return sides[side].engine->decide({.descriptors = std::span(&descriptor, 1), .hits = hits}, now, wall());
  }
  /// The lease; empty if the call is denied.
  std::string begin(std::size_t side, std::string_view principal = "alice") {
    const CountedDecision decision = ask_at(side, 1, principal);
    return decision.allowed ? std::string(decision.lease) : std::string();
  }
  LeaseEnd end(std::size_t side, std::string_view lease, std::span<const CallCost> costs = {}) {
    return sides[side].engine->decide({.lease = lease, .costs = costs}, now, wall()).lease_end;
  }
  LeaseEnd end(std::size_t side, std::string_view lease, Hits hits, bool is_refund = false) {
    const CallCost cost{.hits = hits, .is_refund = is_refund};
    return end(side, lease, std::span(&cost, 1));
  }
  Uncounted report(std::size_t side, std::string_view lease, const CallCost& cost) {
    return sides[side].engine->decide({.lease = lease, .costs = std::span(&cost, 1)}, now, wall()).uncounted;
  }
  LimitStatus look(std::size_t side) { return ask_at(side, 0).limits[0]; }
  /// Their origins ascend.
  void add_with_tables(std::array<std::uint32_t, 3> sizes) {
    for (const std::uint32_t size : sizes) {
      EngineOptions options = options_for(OriginId{sides.size() + 1});
      options.counters_max = size;
      add(options);
    }
    settle();
  }
  /// Fills a table of 100 counters with callers of the first rule, for 8 to 15 seconds.
  void fill(std::size_t side, const RuleSet& usual) {
    Engine& engine = *sides[side].engine;
    RuleSet brief = one_limit(1000, 7);
    brief.rules[0].algorithm = Algorithm::sliding_window;  // so that its ended window stays
    engine.replace_rules(brief);
    for (int i = 0; i < 100; ++i) ask_at(side, 1, std::to_string(i));
    engine.replace_rules(usual);
    REQUIRE_FALSE(engine.has_room());
  }
};

TEST_SUITE("engine.calls") {
  TEST_CASE("so many calls run at the same time, on whichever nodes") {
    Calls3 net(slots(3));
    std::array<std::string, 3> leases;
    for (std::size_t side = 0; side < 3; ++side) {
      leases[side] = net.begin(side);
      REQUIRE_FALSE(leases[side].empty());
      net.pass(milliseconds(5));
    }
    for (std::size_t side = 0; side < 3; ++side) {
      const CountedDecision denied = net.ask_at(side);
      CHECK_FALSE(denied.allowed);
      CHECK(denied.lease.empty());
      CHECK(denied.limits[0].used == 3);
      CHECK(denied.limits[0].limit == 3);
      CHECK(denied.limits[0].window_s == 0);
    }
    CHECK_FALSE(net.begin(0, "bob").empty());
    CHECK(net.end(2, leases[0]) == LeaseEnd::ended);  // at another node than the one that was asked
    net.pass(milliseconds(10));
    CHECK_FALSE(net.begin(1).empty());
    net.pass(milliseconds(5));
    CHECK(net.begin(0).empty());
  }

  TEST_CASE("a lease that comes again frees nothing, at the same node or at another") {
    Calls3 net(slots(2));
    const std::string first = net.begin(0);
    const std::string second = net.begin(0);
    CHECK(net.end(1, first) == LeaseEnd::ended);
    CHECK(net.end(2, first) == LeaseEnd::ended);  // it cannot know yet
    net.pass(milliseconds(10));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.end(side, first) == LeaseEnd::repeated);
    net.pass(milliseconds(10));
    CHECK_FALSE(net.begin(2).empty());
    net.pass(milliseconds(10));
    CHECK(net.begin(1).empty());
    CHECK(net.end(0, second) == LeaseEnd::ended);
  }

  TEST_CASE("a lease that comes back to full tables counts once and ends its call") {
    RuleSet rules = budget(10'000, 10);
    rules.rules[0].at_once = 1;
    Calls3 net(rules, 0);
    net.add_with_tables({100, 100, 100});
    const std::string lease = net.begin(0);
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) net.fill(side, rules);
    for (const std::size_t side : {1U, 2U}) CHECK(net.end(side, lease, 100) == LeaseEnd::ended);
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) {
      const CountedDecision decision = net.ask_at(side, 0);
      CHECK(decision.allowed);
      CHECK(decision.limits[0].used == 100);
    }
  }

  TEST_CASE("a cost that a full table refuses ends its call, and counts once at another node") {
    RuleSet rules = budget(10'000, 10);
    rules.rules[0].at_once = 1;
    for (const bool waits_for_room : {false, true}) {
      CAPTURE(waits_for_room);
      Calls3 net(rules, 0);
      net.add_with_tables({100, 1000, 1000});  // of two nodes that book a lease, the first keeps it
      net.fill(0, rules);
      const std::string lease = net.begin(1);
      net.pass(seconds(1));
      REQUIRE(net.report(0, lease, {.hits = 100}) == Uncounted::full);
      if (waits_for_room) {
        net.pass(seconds(25));
        CHECK(net.sides[1].engine->counts().calls_open == 0);
      }
      CHECK(net.end(2, lease, 100) == LeaseEnd::ended);
      net.pass(seconds(25));
      for (std::size_t side = 0; side < 3; ++side) {
        CHECK(net.end(side, lease, 100) == LeaseEnd::repeated);
        const CountedDecision decision = net.ask_at(side, 0);
        CHECK(decision.limits[0].used == 100);
        net.end(side, std::string(decision.lease));
        net.pass(seconds(1));
      }
    }
  }

  TEST_CASE("a full table refuses a refund that it cannot book, and another node takes it") {
    RuleSet rules = one_limit(10'000, 3600);
    rules.rules[0].lease_s = 60;
    Calls3 net(rules, 0);
    net.add_with_tables({100, 1000, 1000});
    net.fill(0, rules);
    const std::string lease(net.ask_at(1, 1000).lease);
    net.pass(seconds(1));
    const CallCost refund{.hits = 900, .is_refund = true};
    CHECK(net.report(0, lease, refund) == Uncounted::full);
    CHECK(net.report(2, lease, refund) == Uncounted::none);
    net.pass(seconds(25));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == 100);
  }

  TEST_CASE("a refund waits on while a table is full, unless its count is corrected") {
    RuleSet rules = one_limit(10'000, 3600);
    rules.rules[0].lease_s = 60;
    for (const bool corrects : {false, true}) {
      CAPTURE(corrects);
      Calls3 net(rules, 0);
      net.add_with_tables({100, 1000, 1000});
      const std::string lease(net.ask_at(1, 1000).lease);
      net.pass(seconds(1));
      const Entry entry{"principal", "alice"};
      const Descriptor descriptor{std::span(&entry, 1)};
      const Request alice{.descriptors = std::span(&descriptor, 1)};
      const CallCost refund{.hits = 1000, .is_refund = true};
      Request without_lease = alice;
      without_lease.costs = std::span(&refund, 1);
      without_lease.is_report = true;
      net.sides[0].engine->decide(without_lease, net.now, net.wall());
      REQUIRE(net.report(0, lease, {.hits = 300, .is_refund = true}) == Uncounted::none);
      net.pass(seconds(1));
      net.fill(0, rules);
      if (corrects)
        REQUIRE(net.sides[1].engine->admin().correct(alice, rules.rules[0].name, 200, "", net.now, net.wall(),
                                                     net.sides[1]) == 1U);
      net.pass(seconds(25));
      net.ask_at(2, 500);
      net.pass(seconds(2));
      for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == (corrects ? 700 : 200));
    }
  }

  TEST_CASE("what a full table has counted of a lease gives way to a node that counts all of it") {
    RuleSet known = budget(10'000, 10);
    RuleSet rules = known;
    rules.rules[0].limits.push_back({.requests = 10'000, .window_s = 7200});
    for (const std::size_t full : {0U, 2U}) {
      CAPTURE(full);
      Calls3 net(known, 0);
      net.add_with_tables({full == 0 ? 100U : 1000U, 1000, full == 0 ? 1000U : 100U});
      net.end(full, net.begin(full), 1);  // now it has a row for the first limit
      for (std::size_t side = 0; side < 3; ++side) net.sides[side].engine->replace_rules(rules);
      net.fill(full, rules);
      const std::string lease = net.begin(1);
      net.pass(seconds(1));
      REQUIRE(net.report(full, lease, {.hits = 100}) == Uncounted::full);
      CHECK(net.report(1, lease, {.hits = 100}) == Uncounted::none);
      net.pass(seconds(25));
      const CountedDecision decision = net.ask_at(full, 0);
      CHECK(decision.limits[0].used == 101);
      CHECK(decision.limits[1].used == 100);
    }
  }

  TEST_CASE("a full table tells at once that a call has ended") {
    RuleSet rules = slots(1, 600);
    rules.rules.push_back(one_limit(1000, 60).rules[0]);
    rules.rules[1].name = "crowd";
    rules.rules[1].match[0].key = "visitor";
    Calls3 net(rules, 0);
    net.add_with_tables({100, 1000, 1000});
    const std::string lease = net.begin(1);
    net.pass(seconds(1));
    Engine& full = *net.sides[0].engine;
    for (int i = 0; i < 100 && full.has_room(); ++i) {
      const std::string value = std::to_string(i);
      const Entry entry{"visitor", value};
      const Descriptor descriptor{std::span(&entry, 1)};
      full.decide({.descriptors = std::span(&descriptor, 1)}, net.now, net.wall());
    }
    REQUIRE_FALSE(full.has_room());
    REQUIRE(net.end(0, lease) == LeaseEnd::ended);
    net.pass(milliseconds(10));
    CHECK(net.sides[1].engine->counts().calls_open == 0);
  }

  TEST_CASE("a full table takes back a lease that another node has counted") {
    const RuleSet rules = budget(10'000, 10);
    Calls3 net(rules, 0);
    net.add_with_tables({1000, 1000, 100});
    const std::string first = net.begin(0);
    const std::string second = net.begin(0);
    net.end(2, first, 1);
    net.end(0, net.begin(0), 1);
    net.pass(seconds(1));
    net.fill(2, rules);
    for (const std::size_t side : {0U, 2U}) REQUIRE(net.end(side, second, 100) == LeaseEnd::ended);
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == 102);
  }

  TEST_CASE("what is no lease frees nothing and is told") {
    Calls3 net(slots(1), 1);
    const std::string lease = net.begin(0);
    std::string changed = lease;
    changed[5] = changed[5] == 'A' ? 'B' : 'A';
    for (const std::string& text : {std::string("x"), changed, lease + "A", lease.substr(1)})
      CHECK(net.end(0, text) == LeaseEnd::unknown);
    CHECK(net.begin(0).empty());
    CHECK(net.sides[0].engine->counts().calls.unknown == 4);
  }

  TEST_CASE("a call whose end nobody reports is over after its lease") {
    Calls3 net(slots(1, 2));
    REQUIRE_FALSE(net.begin(0).empty());
    net.pass(milliseconds(1900));
    CHECK(net.begin(1).empty());
    net.pass(milliseconds(500));
    const std::string lease = net.begin(1);
    CHECK_FALSE(lease.empty());
    CHECK(net.sides[0].engine->counts().calls.expired == 1);
  }

  TEST_CASE("a dead node's calls do not count") {
    Calls3 net(slots(2));
    REQUIRE_FALSE(net.begin(0).empty());
    REQUIRE_FALSE(net.begin(0).empty());
    net.pass(milliseconds(5));
    CHECK(net.begin(1).empty());
    net.sides[0].engine.reset();
    net.pass(seconds(6));
    CHECK_FALSE(net.begin(1).empty());
  }

  TEST_CASE("a running call counts as what calls cost") {
    Calls3 net(budget(10'000, 1000));
    std::vector<std::string> leases;
    for (std::size_t i = 0; i < 30; ++i) {
      if (const std::string lease = net.begin(i % 3); !lease.empty()) leases.push_back(lease);
      net.pass(milliseconds(2));
    }
    CHECK(leases.size() == 10);
    CHECK(net.look(0).denial == Denial::in_flight);
    CHECK(net.look(1).held == 10'000);
    // They cost half as much as expected, and any node can be told.
    for (std::size_t i = 0; i < leases.size(); ++i) {
      CHECK(net.end((i + 1) % 3, leases[i], 500) == LeaseEnd::ended);
      net.pass(milliseconds(2));
    }
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) {
      const CountedDecision decision = net.ask_at(side, 0);
      CHECK(decision.allowed);
      CHECK(decision.limits[0].used - decision.limits[0].held == 5000);
      net.pass(milliseconds(2));
    }
    const Hits mean = net.look(0).held / 3;
    CHECK(mean > 500);
    CHECK(mean < 900);
  }

  TEST_CASE("gateways that know no leases only report costs") {
    Calls3 net(budget(10'000, 1000));
    for (std::size_t i = 0; i < 10; ++i) {
      CHECK(net.ask_at(i % 3, 0).allowed);
      net.pass(milliseconds(2));
    }
    CHECK_FALSE(net.ask_at(0, 0).allowed);
    for (std::size_t i = 0; i < 5; ++i) {
      const Entry entry{"principal", "alice"};
      const Descriptor report{.entries = std::span(&entry, 1), .hits = 200};
      (void)net.sides[i % 3].engine->decide({.descriptors = std::span(&report, 1)}, net.now, net.wall());
      net.pass(milliseconds(2));
    }
    net.pass(seconds(1));
    const LimitStatus status = net.look(1);
    CHECK(status.used - status.held == 1000);
    CHECK(status.held >= 5 * 200);
    CHECK(status.held < 5 * 1000);
  }

  TEST_CASE("a cost is counted once, and only in limits that calls have a cost for") {
    Calls3 net([] {
      RuleSet rules = budget(10'000, 1000);
      rules.rules.push_back(rules.rules[0]);
      rules.rules[1].name = "requests";
      rules.rules[1].expected_cost = rules.rules[1].lease_s = 0;
      rules.rules[1].limits[0].requests = 100;
      return rules;
    }());
    const std::string lease = net.begin(0);
    CHECK(net.end(1, lease, 700) == LeaseEnd::ended);
    net.pass(milliseconds(10));
    CHECK(net.end(0, lease, 700) == LeaseEnd::repeated);
    CHECK(net.end(2, lease, 700) == LeaseEnd::repeated);
    net.pass(seconds(1));
    const CountedDecision seen = net.ask_at(2, 0);
    CHECK(seen.limits[0].used - seen.limits[0].held == 700);
    CHECK(seen.limits[1].used == 1);
  }

  TEST_CASE("hits that come back with a lease come back once, and to the window that was charged") {
    Calls3 net([] {
      RuleSet rules = one_limit(1000, 10);
      rules.rules[0].lease_s = 60;
      return rules;
    }());
    const auto lease_of = [&](std::size_t side, Hits hits) {
      const CountedDecision decision = net.ask_at(side, hits);
      REQUIRE(decision.allowed);
      return std::string(decision.lease);
    };
    const std::string first = lease_of(0, 500);
    const std::string second = lease_of(0, 300);
    net.pass(seconds(1));
    CHECK(net.end(1, first, 200, true) == LeaseEnd::ended);
    CHECK(net.end(2, first, 200, true) == LeaseEnd::ended);  // at the same moment
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == 600);
    CHECK(net.end(0, first, 200, true) == LeaseEnd::repeated);
    net.pass(seconds(9));
    const std::string third = lease_of(1, 400);
    net.pass(milliseconds(10));
    CHECK(net.end(2, second, 300, true) == LeaseEnd::ended);
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == 400);
    CHECK(net.end(1, third, 1'000'000, true) == LeaseEnd::ended);
    net.pass(seconds(1));
    for (std::size_t side = 0; side < 3; ++side) CHECK(net.look(side).used == 0);
  }

  TEST_CASE("`top` shows callers, and not the counters of their calls") {
    Calls3 net([] {
      RuleSet rules = budget(10'000, 1000);
      rules.rules[0].at_once = 5;
      return rules;
    }());
    CHECK(net.end(1, net.begin(0), 700) == LeaseEnd::ended);
    net.pass(seconds(1));
    for (Net::Side& side : net.sides) {
      const TopView view = side.engine->admin().top({.by = TopQuery::By::hits}, net.now, net.wall(), side);
      REQUIRE(view.rows.size() == 1);
      CHECK(view.rows[0].used == 700);
    }
  }

  TEST_CASE("a descriptor's cost or refund that comes with a lease counts once, also at two nodes") {
    const Entry entry{"principal", "alice"};
    const auto used_after = [&](Calls3& net, std::string_view lease, Descriptor reported) {
      reported.entries = std::span(&entry, 1);
      for (const std::size_t side : {1U, 2U, 2U})
        net.sides[side].engine->decide({.descriptors = std::span(&reported, 1), .lease = lease}, net.now,
                                       net.wall());
      net.pass(seconds(2));
      return net.look(0).used;
    };
    Calls3 tokens(budget(10'000, 10));
    CHECK(used_after(tokens, tokens.begin(0), {.hits = 300}) == 300);

    RuleSet rules = one_limit(10'000, 3600);
    rules.rules[0].lease_s = 60;
    Calls3 reserved(rules);
    const std::string lease(reserved.ask_at(0, 1000).lease);
    reserved.pass(seconds(1));
    CHECK(used_after(reserved, lease, {.hits = 400, .is_refund = true}) == 600);
  }

  TEST_CASE("an unreported login keeps its place for its own lease, when that of another rule has ended") {
    RuleSet rules = slots(5, 2);
    Rule& login = rules.rules.emplace_back(one_limit(1, 3600).rules[0]);
    login.name = "login";
    login.lease_s = 8;
    login.count_statuses = {401};
    Calls3 net(rules, 1);
    REQUIRE_FALSE(net.begin(0).empty());
    net.pass(seconds(5));
    CHECK(net.ask_at(0).limits.back().denial == Denial::in_flight);
    net.pass(seconds(5));
    CHECK(net.ask_at(0).limits.back().denial == Denial::limit);
  }
}

}  // namespace
}  // namespace starling
