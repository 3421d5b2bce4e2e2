/// A node with more counts than its egress limit lets it send: what peers report, and what a stop does.
#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

constexpr std::size_t backlog_count = 20'000;

/// Node 0 has counts for about 45 s. After a restart it publishes them under the origin of its last run.
struct Backlog : EdgeCluster {
  explicit Backlog(bool is_restarted) : EdgeCluster(narrow_options()) {
    settle(*this);
    fill(0, 1);
    if (is_restarted) {
      stop(0);
      start(0);
    }
    pass(seconds(3));
    REQUIRE((sender().counts_as != sender().origin) == is_restarted);
    observe([this](NodeIndex, const Notice& notice) {
      if (notice.kind == Notice::Kind::left_unacknowledged) ++warnings_count;
    });
    fill(0, backlog_count - 1);
  }

  static SimulationOptions narrow_options() {
    SimulationOptions options = written_options(
        1, 3,
        "{name: a, match: {filler: '*'}, limits: [{requests: 100, per: 30d}]},"
        "{name: b, match: {login: '*'}, limits: [{requests: 5, per: 1m}], admission: strict}");
    options.engine.counters_max = 4 * backlog_count;
    options.engine.components_max = 16 * backlog_count;
    options.engine.egress_bytes_per_s = 20'000;
    return options;
  }

  /// Node 0, as node 1 sees it.
  PeerView sender() {
    const std::vector<PeerView> peers = engine(1).peers(now());
    const auto found = std::ranges::find(peers, engine(0).origin(), &PeerView::origin);
    REQUIRE(found != peers.end());
    return *found;
  }

  std::size_t warnings_count = 0;
};

}  // namespace

TEST_SUITE("sim.backlog") {
  TEST_CASE("a node that stops exceeds a lowered egress limit only when its time runs out") {
    for (const bool is_restarted : {false, true}) {
      CAPTURE(is_restarted);
      Backlog cluster(is_restarted);
      cluster.leave(0, seconds(10));
      cluster.pass(milliseconds(4900));
      CHECK(cluster.counters_at(1) < backlog_count / 2);
      REQUIRE(cluster.reaches(0, EngineState::left));
      CHECK(cluster.counters_at(1) == backlog_count);
      CHECK(cluster.counters_at(2) == backlog_count);
      CHECK(cluster.warnings_count == 0);
    }
  }

  TEST_CASE("a node that has to stop with unconfirmed counts says so") {
    Backlog cluster(false);
    cluster.leave(0, milliseconds(1));
    REQUIRE(cluster.reaches(0, EngineState::left));
    CHECK(cluster.counters_at(1) < backlog_count);
    CHECK(cluster.warnings_count == 1);
  }

  TEST_CASE("a node that stops behind a partition warns, but not the last of nodes that stop in turn") {
    for (const bool is_cut_off : {false, true}) {
      Backlog cluster(false);
      for (const NodeIndex peer : {1, 2}) is_cut_off ? cluster.cut_both(0, peer) : cluster.stop(peer);
      cluster.stop(0);
      CHECK(cluster.warnings_count == (is_cut_off ? 1 : 0));
    }
  }

  TEST_CASE("peers still see the lag when a reload has published all counts") {
    for (const bool is_restarted : {false, true}) {
      CAPTURE(is_restarted);
      Backlog cluster(is_restarted);
      cluster.pass(seconds(12));
      RuleSet edited = Backlog::narrow_options().rules;
      ++edited.rules[1].limits[0].requests;
      cluster.replace_rules(0, edited);
      std::int64_t least_ms = cluster.sender().lag_ms;
      const auto has_all = [&] {
        if (cluster.counters_at(1) == backlog_count) return true;
        least_ms = std::min(least_ms, cluster.sender().lag_ms);
        return false;
      };
      REQUIRE(cluster.run_until(has_all, cluster.now() + seconds(300), milliseconds(100)));
      CHECK(least_ms > 2000);  // above this, a list of usage is incomplete
      cluster.pass(seconds(3));
      CHECK(cluster.sender().lag_ms == 0);
    }
  }
}

}  // namespace starling::sim
