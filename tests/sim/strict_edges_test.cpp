/// `admission: strict` where members go missing, links break, and counts change by other means than
/// admission.
#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

using Groups = std::vector<std::vector<NodeIndex>>;

SimulationOptions with_calls(Hits at_once, Duration delay) {
  SimulationOptions options = edge_options(1, 3, 1'000'000, WhenIsolated::local);
  options.rules.rules[0].at_once = at_once;
  options.rules.rules[0].lease_s = 60;
  options.link.delay = delay;
  return options;
}

}  // namespace

TEST_SUITE("sim.strict") {
  TEST_CASE("a node that has missed a LEAVE message learns it from a peer") {
    EdgeCluster cluster(edge_options(1, 3, 5, WhenIsolated::deny));
    settle(cluster);
    cluster.network().cut(2, 0);
    CHECK(cluster.burst({2}, 3, "a") == 3);
    cluster.stop(2);
    cluster.pass(seconds(4));
    CHECK(cluster.burst({0}, 9, "a") == 2);
    CHECK(cluster.burst({0}, 9, "b") == 5);
  }

  TEST_CASE("a node that leaves over a lossy network makes no peer deny") {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
      CAPTURE(seed);
      const SimulationOptions options = edge_options(seed, 8, 7, WhenIsolated::deny);
      EdgeCluster cluster(options);
      settle(cluster);
      cluster.network().set_options({.delay = options.link.delay, .loss = 0.05});
      cluster.stop(7);
      CHECK(cluster.burst({0, 1, 2, 3, 4, 5, 6}, 1, "a") == 7);
    }
  }

  TEST_CASE("three zones that are cut before the first request pass nothing under `deny`") {
    EdgeCluster cluster(edge_options(1, 6, 100, WhenIsolated::deny));
    settle(cluster);
    cluster.network().partition(Groups{{0, 1}, {2, 3}, {4, 5}});
    CHECK(cluster.burst(cluster.all(), 25, "early") <= 50);
    cluster.pass(seconds(4));
    CHECK(cluster.burst(cluster.all(), 25, "a") == 0);
    cluster.network().heal();
    cluster.pass(seconds(6));
    CHECK(cluster.burst(cluster.all(), 25, "a") == 100);
  }

  TEST_CASE("peers that were never listed are missed for a minute, and those that DNS drops not at all") {
    for (const bool were_listed : {false, true}) {
      CAPTURE(were_listed);
      EdgeCluster cluster(edge_options(1, 5, 100, WhenIsolated::deny));
      share_key(cluster);
      cluster.list_in_dns(were_listed ? cluster.all() : std::vector<NodeIndex>{0, 1});
      for (const NodeIndex node : cluster.all()) cluster.start(node);
      cluster.pass(seconds(3));
      cluster.list_in_dns({0, 1});
      cluster.network().partition(Groups{{0, 1}, {2, 3, 4}});
      cluster.pass(seconds(4));
      CHECK(cluster.burst({0, 1}, 100, "a") == (were_listed ? 100 : 0));
      cluster.pass(seconds(60));
      CHECK(cluster.burst({0, 1}, 100, "b") == 100);
      CHECK(cluster.burst({2, 3, 4}, 100, "b") == 0);
      cluster.pass(seconds(10));
      cluster.network().heal();  // the seeds have forgotten the others by now
      cluster.pass(seconds(8));
      CHECK(cluster.burst({2, 3, 4}, 100, "b") == 0);
      CHECK(cluster.burst({2, 3, 4}, 100, "c") == 100);
    }
  }

  TEST_CASE("both sides of a cut count what they deny for a missing node") {
    EdgeCluster cluster(edge_options(1, 3, 5, WhenIsolated::deny));
    settle(cluster);
    cluster.network().partition(Groups{{0, 1}, {2}});
    cluster.pass(seconds(5));
    CHECK(cluster.burst(cluster.all(), 7, "a") == 0);
    for (const NodeIndex node : cluster.all())
      CHECK(cluster.engine(node).counts().strict.denied_missing == 7);
  }

  TEST_CASE("claims go around a broken link") {
    for (const WhenIsolated isolated : {WhenIsolated::local, WhenIsolated::deny}) {
      for (const bool is_one_way : {false, true}) {
        CAPTURE(is_one_way);
        EdgeCluster cluster(edge_options(1, 3, 5, isolated));
        settle(cluster);
        is_one_way ? cluster.network().cut(0, 1) : cluster.cut_both(0, 1);
        for (int caller = 0; caller < 20; ++caller)
          CHECK(cluster.burst({0, 1}, 5, std::to_string(caller)) == 5);
        CHECK(cluster.burst({0}, 9, "in turn") + cluster.burst({1}, 9, "in turn") == 5);
        CHECK(cluster.engine(0).counts().strict.passed_unproved == 0);
      }
    }
  }

  TEST_CASE("a count that is set by hand ends the grants") {
    EdgeCluster cluster(edge_options(1, 3, 1000, WhenIsolated::local));
    settle(cluster);
    for (int round = 0; round < 12; ++round) CHECK(cluster.burst(cluster.all(), 10, "a") == 30);
    cluster.correct(0, "a", 990);
    cluster.pass(milliseconds(10));
    CHECK(cluster.burst(cluster.all(), 20, "a") == 10);
  }

  TEST_CASE("hits under the larger limit of an override count against the rule's own at all nodes") {
    for (const Hits by_admin : {30, 70, 200}) {
      SimulationOptions options = edge_options(1, 3, 100, WhenIsolated::local);
      options.rules.rules[0].overrides = {{.match = {{.key = "role", .kind = Matcher::Kind::any}},
                                           .limits = {{.requests = 100'000, .window_s = 3600}}}};
      options.engine.sync_interval = seconds(60);
      EdgeCluster cluster(options);
      settle(cluster);
      CHECK(cluster.burst(cluster.all(), 2, "a") == 6);
      CHECK(cluster.burst({0}, by_admin,
                          {{.key = "principal", .value = "a"}, {.key = "role", .value = "admin"}}) ==
            by_admin);
      CHECK(cluster.burst({1, 2}, 100, "a") == saturating_sub(94, by_admin));
    }
  }

  TEST_CASE("a client that ends each call before the next is never denied, wherever it ends them") {
    for (const int delay_us : {50, 500, 20'000}) {
      EdgeCluster cluster(with_calls(1, std::chrono::microseconds(delay_us)));
      settle(cluster);
      for (NodeIndex turn = 0; turn < 90; ++turn) {
        const auto lease = cluster.call(turn % 3, "a");
        REQUIRE_MESSAGE(lease, delay_us, " us, turn ", turn);
        cluster.pass(milliseconds(turn % 2 == 0 ? 50 : 0));
        cluster.end_call((turn + turn / 30) % 3, *lease);
      }
    }
  }

  TEST_CASE("`at_once` holds while nodes have different values of `lease`") {
    SimulationOptions options = with_calls(3, milliseconds(1));
    EdgeCluster cluster(options);
    settle(cluster);
    options.rules.rules[0].lease_s = 120;
    cluster.replace_rules(0, options.rules);
    cluster.pass(seconds(5));
    CHECK(cluster.burst({0}, 4, "a") == 3);
    CHECK(cluster.burst({1}, 4, "a") == 0);
    CHECK(cluster.burst({1}, 4, "b") == 3);
    CHECK(cluster.burst({0}, 4, "b") == 0);
  }

  TEST_CASE("ten workers that change nodes keep their ten places") {
    EdgeCluster cluster(with_calls(10, milliseconds(5)));
    settle(cluster);
    const Instant end = cluster.now() + seconds(20);
    std::array<int, 2> by_outcome{};
    std::function<void()> work = [&] {
      const NodeIndex node = cluster.random().below(3);
      cluster.send(node, {{.key = "principal", .value = "a"}}, {},
                   [&, node](const CountedDecision& decision) {
                     ++by_outcome[decision.allowed ? 1 : 0];
                     cluster.at(cluster.now() + cluster.random().jittered(milliseconds(100), 1.0),
                                [&, node, lease = std::string(decision.lease)] {
                                  if (!lease.empty()) cluster.end_call(node, lease);
                                  if (cluster.now() < end) work();
                                });
                   });
    };
    for (int worker = 0; worker < 10; ++worker) work();
    cluster.run_until(end + seconds(2));
    CHECK(by_outcome[0] == 0);
    CHECK(by_outcome[1] > 1000);
  }

  TEST_CASE("a refund at another node makes room at once, also the first one of a cluster") {
    SimulationOptions options = edge_options(1, 3, 1, WhenIsolated::local);
    options.link.delay = milliseconds(20);
    EdgeCluster cluster(options);
    settle(cluster);
    const Entry entry{.key = "principal", .value = "a"};
    const Descriptor refund{.entries = std::span(&entry, 1), .hits = 1, .is_refund = true};
    for (NodeIndex turn = 0; turn < 30; ++turn) {
      REQUIRE_MESSAGE(cluster.call(turn % 3, "a"), "turn ", turn);
      cluster.pass(milliseconds(100));
      cluster.offer((turn + turn / 15 * 2) % 3, {.descriptors = std::span(&refund, 1)},
                    [](const CountedDecision&) {});
    }
  }

  TEST_CASE("floods of spent callers cost few claims") {
    for (const int callers_count : {1, 1500}) {
      CAPTURE(callers_count);
      SimulationOptions options = with_calls(1, std::chrono::microseconds(500));
      options.engine.counters_max = 10'000;
      EdgeCluster cluster(options);
      settle(cluster);
      for (int caller = 0; caller < callers_count; ++caller) REQUIRE(cluster.call(0, std::to_string(caller)));
      cluster.pass(seconds(1));
      for (int request = 0; request < 50'000; ++request) {
        cluster.send(1, {{.key = "principal", .value = std::to_string(request % callers_count)}}, {},
                     [](const CountedDecision& decision) { CHECK_FALSE(decision.allowed); });
        cluster.pass(std::chrono::microseconds(200));
      }
      CHECK(cluster.engine(1).counts().strict.waited < (callers_count == 1 ? 1500 : 4500));
      CHECK(cluster.engine(1).counts().sent[static_cast<std::size_t>(Purpose::claim)].packets <
            (callers_count == 1 ? 5000 : 20'000));
    }
  }
}

}  // namespace starling::sim
