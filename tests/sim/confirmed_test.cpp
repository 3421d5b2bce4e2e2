// The default, `admission: confirmed`: when it is exact, and what it does when it cannot be.
#include "caller_cluster.hpp"

namespace starling::sim {
namespace {

/// Each caller sends up to three times the limit to random nodes, within 1 us to 300 ms.
void send_volleys(CallerCluster& cluster, Hits limit, Duration spread_max = milliseconds(300)) {
  constexpr std::array<Duration, 4> spreads{microseconds(1), milliseconds(1), milliseconds(10),
                                            milliseconds(300)};
  for (int caller = 0; caller < 100; ++caller) {
    const Duration spread = std::min(spreads[cluster.random().below(spreads.size())], spread_max);
    for (Hits left = 1 + cluster.random().below(3 * limit); left > 0; --left)
      cluster.plan({.after = milliseconds(10) * caller + cluster.within(spread),
                    .node = cluster.any_node(),
                    .caller = std::to_string(caller),
                    .lasts = seconds(5)});
  }
  cluster.pass(seconds(2));
}

}  // namespace

TEST_SUITE("sim.confirmed") {
  TEST_CASE("on healthy nodes, volleys pass exactly the limit") {
    const std::map<std::string, Hits> limits{
        {"limits: [{requests: 5, per: 1h}]", 5},
        {"limits: [{requests: 60, per: 1h}]", 60},
        {"limits: [{requests: 20, per: month}]", 20},
        {"limits: [{requests: 5, per: 1h}], algorithm: rolling_window", 5},
        {"limits: [{requests: 40, per: 1h}], algorithm: sliding_window", 40},
        {"limits: [{requests: 1, per: 1m, burst: 8}]", 8},
        {"at_once: 4, lease: 1m", 4}};
    const auto [first, last] = chosen_seeds(2);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      for (const std::size_t nodes : {3, 13})
        for (const auto& [rule, limit] : limits) {
          INFO("seed ", seed, ", ", nodes, " nodes, ", rule);
          CallerCluster cluster(rule, {.seed = seed, .nodes = nodes});
          send_volleys(cluster, limit);
          CHECK(cluster.inexact_count(limit) == 0);
          CHECK(cluster.unconfirmed_count() == 0);
        }
  }

  TEST_CASE("under `optimistic`, volleys exceed the limit, and nothing is claimed") {
    CallerCluster cluster("limits: [{requests: 5, per: 1h}], admission: optimistic", {});
    send_volleys(cluster, 5);
    CHECK(cluster.inexact_count(5) > 10);
    CHECK(cluster.longest_wait == Duration::zero());
    CHECK(cluster.datagrams_count(Purpose::claim) == 0);
  }

  TEST_CASE("volleys never exceed a bucket below 100 a second") {
    CallerCluster cluster("limits: [{requests: 90, per: 1s, burst: 90}]", {.nodes = 5});
    send_volleys(cluster, 90, microseconds(1));
    // The bucket regains one hit in 11 ms, and all requests are decided before that.
    REQUIRE(cluster.longest_wait < milliseconds(11));
    CHECK(cluster.inexact_count(90) == 0);
  }

  TEST_CASE("a fast bucket that makes no claims leaves the quota beside it exact") {
    CallerCluster cluster(
        "limits: [{requests: 1000, per: 1s, burst: 20}]}, "
        "{name: quota, match: {k: '*'}, limits: [{requests: 1000, per: 1h}]",
        {.nodes = 10});
    for (int volley = 0; volley < 400; ++volley)
      for (int i = 0; i < 10 * 30; ++i)
        cluster.plan({.after = milliseconds(7) * volley,
                      .node = cluster.any_node(),
                      .caller = std::to_string(i % 10)});
    cluster.pass(seconds(4));
    CHECK(cluster.inexact_count(1000) == 0);
  }

  TEST_CASE("while a peer stalls, no request waits over 50 ms or lacks a proof, and each excess is counted") {
    for (const Duration stall : {milliseconds(80), milliseconds(900)}) {
      CallerCluster cluster("limits: [{requests: 5, per: 1h}]", {});
      cluster.serving = {0, 1};
      for (int caller = 0; caller < 300; ++caller)
        for (int i = 0; i < 10; ++i)
          cluster.plan({.after = milliseconds(20) * caller + cluster.within(milliseconds(1)),
                        .node = cluster.any_node(),
                        .caller = std::to_string(caller)});
      for (int i = 0; i < 7; ++i) {
        cluster.pause(2, cluster.now() + stall);
        cluster.pass(seconds(1));
      }

      CHECK(cluster.longest_wait == milliseconds(50));
      CHECK(cluster.denials[Denial::unproved] == 0);
      Hits excess = 0;
      for (const auto& [name, outcomes] : cluster.callers) {
        REQUIRE(outcomes.passed >= 5);
        excess += outcomes.passed - 5;
      }
      CHECK(excess > 0);
      CHECK(cluster.unconfirmed_count() >= excess);
    }
  }

  TEST_CASE("while a peer stalls, callers that send one request after the other hardly exceed the limit") {
    CallerCluster cluster("limits: [{requests: 5, per: 1h}]", {});
    cluster.serving = {0, 1};
    for (int caller = 0; caller < 300; ++caller)
      for (int i = 0; i < 10; ++i)
        cluster.plan({.after = milliseconds(20) * (caller + i),
                      .node = cluster.any_node(),
                      .caller = std::to_string(caller)});
    for (int i = 0; i < 7; ++i) {
      cluster.pause(2, cluster.now() + milliseconds(80));
      cluster.pass(seconds(1));
    }
    // Requests of one caller meet only if the first still waits.
    CHECK(cluster.inexact_count(5) <= 3);
  }

  TEST_CASE("a node whose clock is 1 ms ahead leaves a flooded bucket to the clients of other nodes too") {
    CallerCluster cluster("limits: [{requests: 1000, per: 1s, burst: 50}]", {});
    cluster.set_clock_skew(0, milliseconds(1));
    for (int i = 0; i < 20'817; ++i)
      cluster.plan({.after = cluster.within(seconds(4)), .node = i < 817 ? 1U : 0U, .caller = "shared"});
    cluster.pass(seconds(5));
    CHECK(cluster.by_node[1].passed >= 150);
  }

  TEST_CASE("the limit holds while all nodes are replaced") {
    for (const char* algorithm : {"fixed_window", "rolling_window"}) {
      CAPTURE(algorithm);
      CallerCluster cluster(fmt::format("limits: [{{requests: 5, per: 1h}}], algorithm: {}", algorithm),
                            {.nodes = 4, .spare_nodes = 4});
      int callers_count = 0;
      const auto run = [&](Duration length) {
        for (Duration after{}; after < length; after += milliseconds(5)) {
          const std::string caller = std::to_string(++callers_count);
          for (int i = 0; i < 8; ++i)
            cluster.plan({.after = after, .node = cluster.any_node(), .caller = caller});
        }
        cluster.pass(length);
      };
      for (NodeIndex spare = 4; spare < 8; ++spare) cluster.replace_oldest(spare, seconds(2), run);
      cluster.pass(seconds(1));
      CHECK(cluster.inexact_count(5) == 0);
    }
  }
}

}  // namespace starling::sim
