/// Joins that take longer than the join timeout, and what the egress limit holds back.
#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

SimulationOptions large_table(std::size_t nodes, std::uint32_t counters, Duration delay) {
  SimulationOptions options = edge_options(1, nodes, 5, WhenIsolated::deny);
  options.engine.counters_max = counters + 1000;
  options.engine.components_max = 4 * options.engine.counters_max;
  options.link.delay = delay;
  return options;
}

/// Node 0 has counted the fillers, then a caller's whole limit, and all nodes have these counts.
void prepare(EdgeCluster& cluster, std::size_t counters) {
  settle(cluster);
  cluster.fill(0, counters);
  const auto have_all = [&] {
    return std::ranges::all_of(cluster.all(),
                               [&](NodeIndex node) { return cluster.counters_at(node) >= counters; });
  };
  REQUIRE(cluster.run_until(have_all, cluster.now() + seconds(120), milliseconds(100)));
  cluster.pass(seconds(1));
  REQUIRE(cluster.burst({0}, 10, "spent") == 5);
}

SimulationOptions slow_transfer(std::size_t nodes) {
  SimulationOptions options = large_table(nodes, 20'000, milliseconds(1));
  options.engine.egress_bytes_per_s = 100'000;
  return options;
}

}  // namespace

TEST_SUITE("sim.joins") {
  TEST_CASE("a million counters cross 40 ms within 10 s, from their origin and from a third node") {
    constexpr std::size_t count = 1'000'000;
    for (const NodeIndex restarted : {0, 1}) {
      CAPTURE(restarted);
      EdgeCluster cluster(large_table(2, count, milliseconds(40)));
      prepare(cluster, count);
      cluster.stop(restarted);
      cluster.start(restarted);
      const Instant began = cluster.now();
      CHECK(cluster.reaches(restarted, EngineState::ready, seconds(10)));
      CHECK(cluster.counters_at(restarted) == count + 1);
      MESSAGE("ready after ms: ", (cluster.now() - began) / milliseconds(1));
    }
  }

  TEST_CASE("a node is not ready while counts keep arriving, so a rolling restart loses none") {
    EdgeCluster cluster(slow_transfer(3));
    prepare(cluster, 20'000);
    for (const NodeIndex node : cluster.all()) {
      cluster.stop(node);
      cluster.start(node);
      CHECK_FALSE(cluster.reaches(node, EngineState::ready, seconds(3)));
      REQUIRE(cluster.reaches(node, EngineState::ready));
      CHECK(cluster.counters_at(node) == 20'001);
    }
    cluster.pass(seconds(1));
    CHECK(cluster.burst(cluster.all(), 5, "spent") == 0);
    CHECK(cluster.burst(cluster.all(), 5, "new") == 5);
  }

  TEST_CASE("a starting node warns of a listed node that was killed, but not of one that has left") {
    for (const bool is_killed : {false, true}) {
      EdgeCluster cluster(slow_transfer(4));
      settle(cluster);
      is_killed ? cluster.kill(3) : cluster.stop(3);
      cluster.stop(0);
      bool has_warned = false;
      cluster.observe([&](NodeIndex, const Notice& notice) {
        has_warned = has_warned || notice.kind == Notice::Kind::join_timed_out;
      });
      cluster.start(0);
      REQUIRE(cluster.reaches(0, EngineState::ready));
      CHECK(has_warned == is_killed);
    }
  }

  TEST_CASE("a node gives up when the counts stop") {
    struct SyncPortClosed : Simulation::Tap {
      bool on_sent(const Simulation::Datagram& datagram) override { return datagram.port == Port::sync; }
    };
    EdgeCluster cluster(slow_transfer(2));
    prepare(cluster, 20'000);
    cluster.stop(0);
    cluster.start(0);
    cluster.pass(seconds(3));
    cluster.add_tap(std::make_shared<SyncPortClosed>());
    CHECK_FALSE(cluster.reaches(0, EngineState::ready, seconds(4)));
    CHECK(cluster.reaches(0, EngineState::ready, seconds(2)));
    CHECK(cluster.engine(0).counts().lacks_counts);
  }

  TEST_CASE("after an explicit timeout, `deny` refuses until the counts are there") {
    SimulationOptions options = slow_transfer(3);
    options.engine.is_join_timeout_hard = true;
    EdgeCluster cluster(options);
    prepare(cluster, 20'000);
    cluster.stop(0);
    cluster.start(0);
    REQUIRE(cluster.reaches(0, EngineState::ready, milliseconds(2100)));
    CHECK(cluster.burst({0}, 5, "spent") + cluster.burst({0}, 5, "new") == 0);
    REQUIRE(cluster.run_until([&] { return cluster.counters_at(0) == 20'001; }, cluster.now() + seconds(60)));
    CHECK(cluster.burst({0}, 5, "spent") == 0);
    CHECK(cluster.burst({0}, 9, "new") == 5);
  }

  TEST_CASE("counts that are lost with their last holder keep no node waiting") {
    EdgeCluster cluster(slow_transfer(2));
    prepare(cluster, 20'000);
    cluster.stop(0);
    cluster.start(0);
    cluster.pass(seconds(1));
    std::size_t warnings = 0;
    cluster.observe(
        [&](NodeIndex, const Notice& notice) { warnings += notice.kind == Notice::Kind::left_during_join; });
    cluster.leave(1, milliseconds(100));
    CHECK(cluster.reaches(0, EngineState::ready, seconds(2)));
    CHECK(warnings == 1);
    CHECK(cluster.burst({0}, 9, "new") == 5);
  }

  TEST_CASE("a node that stops waits for a joining peer that has no other source") {
    EdgeCluster cluster(slow_transfer(2));
    prepare(cluster, 20'000);
    cluster.stop(0);
    cluster.start(0);
    cluster.pass(milliseconds(100));
    cluster.leave(1, seconds(100));
    CHECK(cluster.reaches(1, EngineState::left, seconds(90)));
    CHECK(cluster.counters_at(0) == 20'001);
  }

  TEST_CASE("peers see how late the counts of a node are that the egress limit holds back") {
    SimulationOptions options = slow_transfer(3);
    options.engine.egress_bytes_per_s = 40'000;
    EdgeCluster cluster(options);
    settle(cluster);
    const auto lag_ms = [&] {
      return std::ranges::max(cluster.engine(1).peers(cluster.now()), {}, &PeerView::lag_ms).lag_ms;
    };
    CHECK(cluster.engine(0).counts().egress_limited_for == Duration::zero());
    cluster.fill(0, 20'000);
    cluster.pass(seconds(20));
    REQUIRE(cluster.counters_at(1) < 20'000);
    CHECK(lag_ms() > 5000);
    CHECK(cluster.engine(0).counts().egress_limited_lately > seconds(5));
    cluster.pass(seconds(60));
    CHECK(cluster.counters_at(1) == 20'000);
    CHECK(lag_ms() == 0);
    CHECK(cluster.engine(0).counts().egress_limited_lately == Duration::zero());
  }

  TEST_CASE("a flood of claims keeps to the egress limit, and stops neither counts nor another strict rule") {
    constexpr std::uint64_t bytes_per_s = 200'000;
    SimulationOptions options = large_table(4, 40'000, milliseconds(1));
    options.engine.egress_bytes_per_s = bytes_per_s;
    Rule flooded = options.rules.rules[0];
    flooded.name = flooded.match[0].key = "flooded";
    options.rules.rules.push_back(flooded);
    EdgeCluster cluster(options);
    settle(cluster);
    const auto sent = [&] {
      std::uint64_t bytes = 0;
      for (const Traffic& traffic : cluster.engine(0).counts().sent) bytes += traffic.bytes;
      return bytes;
    };
    const Instant begin = cluster.now();
    Hits passed = 0;
    for (int i = 0; i < 30'000; ++i)
      cluster.at(begin + std::chrono::microseconds(200) * i, [&, i] {
        cluster.send(0, {{.key = "flooded", .value = std::to_string(i)}}, {},
                     [&](const CountedDecision& decision) { passed += decision.allowed ? 1 : 0; });
      });
    const std::uint64_t sent_before = sent();
    cluster.pass(seconds(3));
    const std::vector<Entry> other{{.key = "filler", .value = "a"}};
    CHECK(cluster.burst({0}, 100, other) + cluster.burst({1}, 100, other) == 100);
    CHECK(cluster.burst(cluster.all(), 5, "honest") == 5);
    cluster.run_until(begin + seconds(6));
    CHECK(sent() - sent_before <= 6 * bytes_per_s);
    CHECK(passed > 3000);
    CHECK(cluster.engine(0).counts().strict.passed_unproved == 0);
  }
}

}  // namespace starling::sim
