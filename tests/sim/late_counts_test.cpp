/// Counts that reach a node at a misleading time: after their refund, or from a clock that is ahead.
#include <string>

#include "edge_cluster.hpp"

namespace starling::sim {

TEST_SUITE("sim.late_counts") {
  const Entry alice{.key = "principal", .value = "alice"};

  TEST_CASE("in a rolling window, a refund that overtakes its charge expires with it") {
    EdgeCluster cluster(
        written_options(1, 2,
                        "{name: a, match: {principal: '*'}, limits: [{tokens: 9000, per: 1m}], "
                        "algorithm: rolling_window, lease: 5m, admission: optimistic}"));
    settle(cluster);
    const auto begin_call = [&] { return cluster.begin_call(0, alice.key, alice.value, 700).value().lease; };
    const Instant began_at = cluster.now();
    cluster.network().set_options({.loss = 1});
    cluster.end_call(1, begin_call(), {.unit = LimitUnit::tokens, .hits = 200});
    cluster.pass(seconds(2));
    cluster.network().set_options({});

    cluster.run_until(began_at + seconds(30));
    begin_call();
    const auto used_at = [&](NodeIndex node) {
      const Descriptor descriptor{.entries = std::span(&alice, 1)};
      const Request about{.descriptors = std::span(&descriptor, 1), .hits = 0};
      return cluster.engine(node).peek(about, cluster.now(), cluster.wall(node)).limits.front().used;
    };
    CHECK(used_at(0) == 900);

    cluster.run_until(began_at + milliseconds(61'100));
    CHECK(used_at(0) == 700);
    CHECK(used_at(1) == 700);
  }

  TEST_CASE("a clock that is ahead gets no client below its bucket banned, but a flood still is") {
    EdgeCluster cluster(written_options(
        1, 2, "{name: a, match: {principal: '*'}, limits: [{requests: 10, per: 1s, burst: 20}], ban: 1h}"));
    cluster.set_clock_skew(1, seconds(3));
    settle(cluster);
    cluster.pass(seconds(20));

    Hits banned = 0;
    const auto send_requests = [&](int count, Duration pause) {
      for (int i = 0; i < count; ++i) {
        cluster.send(i % 2, {alice}, {},
                     [&](const CountedDecision& decision) { banned += decision.has_banned ? 1 : 0; });
        cluster.pass(pause);
      }
    };
    send_requests(40, milliseconds(250));
    CHECK(banned == 0);
    send_requests(2000, milliseconds(1));
    CHECK(banned > 0);
  }

  TEST_CASE("hits that a fast clock has dated get no client banned when their time comes") {
    for (const milliseconds lead : {milliseconds(1900), milliseconds(9100)}) {
      CAPTURE(lead.count());
      EdgeCluster cluster(written_options(
          1, 3, "{name: a, match: {principal: '*'}, limits: [{requests: 5, per: 1s, burst: 4}], ban: 1h}"));
      cluster.set_clock_skew(2, lead);
      settle(cluster);
      cluster.pass(seconds(20));

      Hits denied = 0;
      Hits banned = 0;
      const auto send_requests = [&](int count, Duration pause) {
        for (int i = 0; i < count; ++i) {
          cluster.send(i % 3, {alice}, {}, [&](const CountedDecision& decision) {
            denied += decision.allowed ? 0 : 1;
            banned += decision.has_banned ? 1 : 0;
          });
          cluster.pass(pause);
        }
      };
      send_requests(30, milliseconds(400));
      cluster.set_clock_skew(2, {});
      denied = 0;
      send_requests(60, milliseconds(400));
      CHECK(denied > 0);
      CHECK(banned == 0);

      // The doubt has ended, so a few requests too many are enough.
      send_requests(9, milliseconds(5));
      CHECK(banned > 0);
    }
  }
}

}  // namespace starling::sim
