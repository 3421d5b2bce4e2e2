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

struct WatchedNode : Net {
  explicit WatchedNode(std::uint32_t callers) : Net(one_limit(1000, 3600)) {
    EngineOptions options = options_for(OriginId{1});
    options.has_neighborhood = false;
    options.counters_max = options.components_max = 2 * callers;
    options.slice_clock = read_scanning_time;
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
};

}  // namespace

TEST_SUITE("top.top_scans") {
  TEST_CASE("any number of watchers take a twentieth of the time together, and all get new results") {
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

      CHECK(scanning_time() - before < (net.now - began) / 16);
      for (const TopQuery& query : queries) {
        const TopView view = net.top(query);
        CHECK(view.scanned == callers);
        CHECK(view.age < std::chrono::seconds(3));
      }
    }
  }

  TEST_CASE("a refresh tells its age, and another request does not wait for a slow scan or take its result") {
    WatchedNode net(60'000);  // a scan takes 8 ms
    const TopQuery refresh{.is_refresh = true};
    CHECK_FALSE(net.top(refresh).complete);
    net.run_for(std::chrono::milliseconds(20));
    CHECK(net.top(refresh).complete);

    net.run_for(std::chrono::seconds(2));
    CHECK(net.top(refresh).age == std::chrono::milliseconds(2020));
    net.run_for(std::chrono::milliseconds(100));
    CHECK_FALSE(net.top(refresh).complete);

    // The slow scan has passed the row of this caller.
    net.ask(net.node(), "300", 500);
    CHECK_FALSE(net.top({}).complete);
    net.run_for(std::chrono::milliseconds(20));
    const TopView view = net.top({});
    CHECK(view.complete);
    CHECK(view.age == std::chrono::milliseconds(20));
    CHECK(view.rows.at(0).used == 501);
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
