#include "top/top_scans.hpp"

#include <doctest/doctest.h>

#include <string>

#include "../engine/net.hpp"

namespace starling {
namespace {

/// The time that scans have taken. Each look at the clock finds that a further step of rows has taken 2 us.
Duration& scanning_time() {
  static Duration total{};
  return total;
}

Instant read_scanning_time() {
  return Instant(scanning_time() += std::chrono::microseconds(2));
}

/// The time that the loop has spent on checks.
Duration& checking_time() {
  static Duration total{};
  return total;
}

Duration read_cpu_time() {
  return scanning_time() + checking_time();
}

struct WatchedNode : Net {
  explicit WatchedNode(std::uint32_t callers) : Net(one_limit(1000, 3600)) {
    EngineOptions options = options_for(OriginId{1});
    options.has_neighborhood = false;
    options.counters_max = options.components_max = 2 * callers;
    options.slice_clock = read_scanning_time;
    options.cpu_clock = read_cpu_time;
    add(options);
    for (std::uint32_t caller = 0; caller < callers; ++caller) ask(node(), std::to_string(caller));
  }
  Side& node() { return sides.front(); }
  TopView top(const TopQuery& query) { return node().engine->admin().top(query, now, wall(), node()); }

  void run_for(Duration duration) {
    const Instant end = now + duration;
    while (node().engine->next_deadline() <= end) {
      now = std::max(now, node().engine->next_deadline());
      node().engine->on_tick(now, wall(), node());
    }
    now = end;
  }

  /// One turn of a loop that has checks to answer for so long. Returns the time that scans have taken.
  Duration busy_turn(Duration checks) {
    checking_time() += checks;
    now += checks;
    const Duration before = scanning_time();
    node().engine->on_tick(now, wall(), node());
    now += scanning_time() - before;
    return scanning_time() - before;
  }
};

}  // namespace

TEST_SUITE("top.top_scans") {
  TEST_CASE(
      "any number of watchers take at most a fourteenth of the time together, and all get new results") {
    for (const std::uint32_t callers : {8000U, 60'000U}) {
      CAPTURE(callers);
      WatchedNode net(callers);
      std::vector<TopQuery> queries;
      for (const TopQuery::By by : {TopQuery::By::hits, TopQuery::By::usage})
        for (const std::string& rule : {std::string(), net.rules.rules[0].name, std::string("other")})
          queries.push_back({.rule = rule, .by = by, .is_refresh = true});

      const Instant began = net.now;
      const Duration before = scanning_time();
      for (int round = 0; round < 100; ++round) {
        for (const TopQuery& query : queries) net.top(query);
        net.run_for(std::chrono::milliseconds(50));
      }

      CHECK(scanning_time() - before < (net.now - began) / 14);
      for (const TopQuery& query : queries) {
        const TopView view = net.top(query);
        CHECK(view.scanned == callers);
        CHECK(view.age < std::chrono::seconds(3));
      }
    }
  }

  TEST_CASE("a refresh whose scan fits the budget gets it at full speed") {
    WatchedNode net(60'000);  // a scan takes 8 ms
    const TopQuery refresh{.is_refresh = true};
    for (Hits round = 1; round <= 5; ++round) {
      net.ask(net.node(), std::to_string(round), 100 * round);
      CHECK(net.top(refresh).is_scanning);
      net.run_for(std::chrono::milliseconds(20));
      const TopView view = net.top(refresh);
      CHECK(view.complete);
      CHECK(view.rows.at(0).used == 100 * round + 1);
      net.run_for(std::chrono::seconds(2));
    }
  }

  TEST_CASE("a refresh beyond the budget waits and tells its age, and another request does not wait") {
    WatchedNode net(60'000);
    const TopQuery refresh{.is_refresh = true};
    CHECK_FALSE(net.top(refresh).complete);
    net.run_for(std::chrono::milliseconds(20));
    CHECK(net.top(refresh).complete);

    // The first scans of other watchers use up the budget.
    net.run_for(std::chrono::seconds(2));
    for (int other = 0; other < 12; ++other) net.top({.rule = std::to_string(other), .is_refresh = true});
    net.run_for(std::chrono::milliseconds(200));
    CHECK(net.top(refresh).age == std::chrono::milliseconds(2220));
    net.run_for(std::chrono::milliseconds(100));
    CHECK_FALSE(net.top(refresh).complete);
    CHECK_FALSE(net.top(refresh).is_scanning);

    net.ask(net.node(), "300", 500);
    CHECK_FALSE(net.top({}).complete);
    net.run_for(std::chrono::milliseconds(20));
    const TopView view = net.top({});
    CHECK(view.complete);
    CHECK(view.age == std::chrono::milliseconds(20));
    CHECK(view.rows.at(0).used == 501);
  }

  TEST_CASE("a scan gets a sixth of a busy loop, however long a turn is") {
    WatchedNode net(200'000);
    for (const int turn_ms : {2, 10, 40}) {
      const Duration turn = std::chrono::milliseconds(turn_ms);
      net.run_for(std::chrono::seconds(2));
      REQUIRE_FALSE(net.top({}).complete);
      for (int count = 0; count < 2; ++count) {
        const Duration scanned = net.busy_turn(turn);
        CHECK(scanned >= turn / 5);
        CHECK(scanned < turn / 4);
      }
    }
  }

  TEST_CASE("a slice stays short after a sleep, and after checks that came before its scan") {
    WatchedNode net(60'000);
    net.busy_turn(std::chrono::seconds(1));
    checking_time() += std::chrono::seconds(1);
    REQUIRE_FALSE(net.top({}).complete);
    for (int count = 0; count < 3; ++count) {
      net.now += std::chrono::milliseconds(100);
      CHECK(net.busy_turn({}) < Slice::length + std::chrono::microseconds(50));
    }
  }

  TEST_CASE("watchers keep to their budget in a flood too") {
    WatchedNode net(200'000);
    const Instant began = net.now;
    Duration scanned{};
    for (int turn = 0; turn < 1000; ++turn) {
      for (const TopQuery::By by : {TopQuery::By::hits, TopQuery::By::usage})
        for (const std::string& rule : {std::string(), net.rules.rules[0].name})
          if (turn % 10 == 0) net.top({.rule = rule, .by = by, .is_refresh = true});
      scanned += net.busy_turn(std::chrono::milliseconds(10));
    }
    CHECK(scanned > (net.now - began) / 18);
    CHECK(scanned < (net.now - began) / 14);
  }

  TEST_CASE("a watcher with a long interval gets a fresh list, although others have used up the budget") {
    WatchedNode net(60'000);
    const TopQuery rare{.is_refresh = true};
    net.top(rare);
    net.run_for(std::chrono::seconds(15));
    net.ask(net.node(), "heavy", 500);

    // The first scans of other watchers use up the budget.
    for (int other = 0; other < 12; ++other) net.top({.rule = std::to_string(other), .is_refresh = true});
    net.run_for(std::chrono::milliseconds(200));
    CHECK(net.top(rare).is_scanning);

    net.run_for(std::chrono::milliseconds(200));
    const TopView view = net.top(rare);
    CHECK(view.complete);
    CHECK(view.rows.at(0).used == 500);
  }

  TEST_CASE("a monitor that asks once each time gets the rows of the last scan") {
    for (const int interval_s : {15, 60, 115}) {
      CAPTURE(interval_s);
      WatchedNode net(20'000);
      net.ask(net.node(), "heavy", 500);
      REQUIRE(net.top({}).rows.empty());

      net.run_for(std::chrono::seconds(interval_s));
      const TopView view = net.top({});
      CHECK_FALSE(view.complete);
      REQUIRE_FALSE(view.rows.empty());
      CHECK(view.rows.front().used == 500);
    }
  }

  TEST_CASE("one scan by usage serves both lists of the status page") {
    WatchedNode net(20'000);
    net.top({.by = TopQuery::By::usage});
    net.run_for(std::chrono::milliseconds(20));
    const TopView hottest = net.top({.by = TopQuery::By::usage, .one_per_rule = true});
    CHECK(hottest.complete);
    CHECK(hottest.rows.size() == 1);
  }
}

}  // namespace starling
