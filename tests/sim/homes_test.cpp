// Homes: what they save, and that they take nothing from the exactness of a limit.
#include "caller_cluster.hpp"

namespace starling::sim {
namespace {

constexpr std::string_view strict_five = "limits: [{requests: 5, per: 1h}], admission: strict";

/// `count` requests of each of 30 callers to one node, 2 ms apart.
void send_in_turn(CallerCluster& cluster, NodeIndex node, int count, Duration after = {}) {
  for (int caller = 0; caller < 30; ++caller)
    for (int i = 0; i < count; ++i)
      cluster.plan({.after = after + milliseconds(2) * i, .node = node, .caller = std::to_string(caller)});
}

/// For one request, at 1,000 a second of Zipf's callers. A tenth of the calls fail.
double datagrams_per_check(std::string_view rule, std::size_t nodes) {
  CallerCluster cluster(rule, {.seed = 11, .nodes = nodes});
  const auto draw = [&]() -> CallerCluster::Planned {
    return {.caller = cluster.zipf_caller(),
            .status = static_cast<std::uint16_t>(cluster.random().chance(0.1) ? 401 : 200),
            .lasts = milliseconds(100)};
  };
  cluster.run_traffic(seconds(1), 1000, draw);
  const std::uint64_t before = cluster.datagrams_count();
  cluster.run_traffic(seconds(4), 1000, draw);
  return static_cast<double>(cluster.datagrams_count() - before) / 4000;
}

}  // namespace

TEST_SUITE("sim.homes") {
  TEST_CASE("a check takes few datagrams") {
    struct Bounds {
      std::string_view rule;
      std::array<double, 3> on_3_10_and_30_nodes;
    };
    for (const auto& [rule, bounds] :
         {Bounds{"limits: [{requests: 5, per: 1m}], count_statuses: [401, 403], ban: [5m, 1h, 1d]",
                 {6, 23, 58}},
          Bounds{"limits: [{requests: 5, per: 1m}]", {2.8, 10, 15}},
          Bounds{"limits: [{requests: 100, per: 10s}], algorithm: sliding_window", {1.5, 3, 7.5}}}) {
      CAPTURE(rule);
      CHECK(datagrams_per_check(rule, 3) <= bounds[0]);
      CHECK(datagrams_per_check(rule, 10) <= bounds[1]);
      CHECK(datagrams_per_check(rule, 30) <= bounds[2]);
    }
    CHECK(datagrams_per_check("limits: [{requests: 10, per: 1s, burst: 20}], learning: true", 30) <= 14);
  }

  TEST_CASE("regular callers of a sliding window return to their homes after a rolling restart") {
    CallerCluster cluster("limits: [{requests: 100, per: 10s}], algorithm: sliding_window",
                          {.nodes = 10, .spare_nodes = 10});
    const auto run = [&](Duration length) {
      cluster.run_traffic(length, 200, [&]() -> CallerCluster::Planned {
        return {.caller = std::to_string(cluster.random().below(200))};
      });
    };
    const auto datagrams_in_3s = [&] {
      const std::uint64_t before = cluster.datagrams_count();
      run(seconds(3));
      return cluster.datagrams_count() - before;
    };
    run(seconds(3));
    const std::uint64_t usual = datagrams_in_3s();

    for (NodeIndex spare = 10; spare < 20; ++spare) cluster.replace_oldest(spare, seconds(2), run);
    run(seconds(10));
    CHECK(datagrams_in_3s() <= usual * 11 / 10);
  }

  TEST_CASE("in a rollout of 100 nodes, settling adds at most half to the datagrams") {
    for (const int checks_per_second : {0, 1000}) {
      CAPTURE(checks_per_second);
      // The free parts cover all requests, so each packet of a claim is one of settling.
      CallerCluster cluster("limits: [{requests: 1000, per: 1m}]", {.nodes = 100, .spare_nodes = 6});
      const auto run = [&](Duration length) {
        cluster.run_traffic(length, checks_per_second, [&]() -> CallerCluster::Planned {
          return {.caller = std::to_string(cluster.random().below(1000))};
        });
      };
      const auto settling_count = [&] {
        return cluster.datagrams_count(Purpose::claim) + cluster.datagrams_count(Purpose::claim_answer);
      };
      const std::uint64_t all_before = cluster.datagrams_count();
      const std::uint64_t settling_before = settling_count();

      for (NodeIndex spare = 100; spare < 106; ++spare) cluster.replace_oldest(spare, seconds(2), run);
      const std::uint64_t settling = settling_count() - settling_before;
      const std::uint64_t others = cluster.datagrams_count() - all_before - settling;
      MESSAGE(settling, " datagrams of settling, ", others, " others");
      CHECK(settling > 0);
      CHECK(2 * settling <= others);
    }
  }

  TEST_CASE("the hits of a node that crashes 100 ms later still count") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      CallerCluster cluster(strict_five, {.seed = seed});
      cluster.pass(milliseconds(113) * seed);
      send_in_turn(cluster, 0, 2);
      cluster.pass(milliseconds(100));
      cluster.kill(0);
      cluster.list_in_dns({1, 2});
      cluster.pass(seconds(6));
      send_in_turn(cluster, 1, 5);
      cluster.pass(seconds(1));
      CHECK(cluster.inexact_count(5) == 0);
    }
  }

  TEST_CASE("120 ms after a cut has healed, a home that was cut off proves nothing alone") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      CallerCluster cluster(strict_five, {.seed = seed});
      cluster.pass(milliseconds(137) * seed);
      cluster.cut_both(0, 2);
      cluster.cut_both(1, 2);
      // Other callers make node 2 silent, and then the limit is used up without it.
      for (int i = 0; i < 100; ++i)
        cluster.plan(
            {.after = milliseconds(10) * i, .node = NodeIndex(i % 2), .caller = fmt::format("other {}", i)});
      send_in_turn(cluster, 0, 5, milliseconds(940));
      cluster.pass(seconds(1));

      for (const NodeIndex other : {0, 1}) {
        cluster.network().mend(other, 2);
        cluster.network().mend(2, other);
      }
      send_in_turn(cluster, 2, 5, milliseconds(120));
      cluster.pass(seconds(2));
      CHECK(cluster.inexact_count(5) == 0);
    }
  }

  TEST_CASE("a home whose clock was wrong does not give away what was used meanwhile") {
    for (const std::string_view rule :
         {"limits: [{requests: 5, per: 1m}], admission: strict", "limits: [{requests: 5, per: 1m}]"})
      for (const seconds error : {seconds(-86'400), seconds(-600), seconds(600)}) {
        CAPTURE(rule);
        CAPTURE(error.count());
        CallerCluster cluster(rule, {});
        const auto right = cluster.clock_skew(2);
        cluster.set_clock_skew(2, right + error);
        send_in_turn(cluster, 0, 5);
        cluster.pass(seconds(2));

        cluster.set_clock_skew(2, right);
        send_in_turn(cluster, 2, 5, milliseconds(1));
        cluster.pass(seconds(2));
        CHECK(cluster.inexact_count(5) == 0);
      }
  }

  TEST_CASE("a home whose clock is corrected during a peer's claim does not give the same hit away") {
    for (const microseconds corrected_after : {microseconds(600), microseconds(900), microseconds(1100)}) {
      CAPTURE(corrected_after.count());
      CallerCluster cluster("limits: [{requests: 1, per: 1m}], admission: strict", {});
      const auto right = cluster.clock_skew(2);
      cluster.set_clock_skew(2, right - seconds(600));
      send_in_turn(cluster, 0, 1);
      cluster.pass(corrected_after);

      cluster.set_clock_skew(2, right);
      send_in_turn(cluster, 2, 1);
      cluster.pass(seconds(2));
      CHECK(cluster.inexact_count(1) == 0);
    }
  }

  TEST_CASE("after a jump of one clock and a restart of another node, new callers still have their homes") {
    CallerCluster cluster("limits: [{requests: 5, per: 1m}]", {.nodes = 6, .spare_nodes = 1});
    const auto claims_of_new_callers = [&](std::string_view name) {
      const std::uint64_t before = cluster.datagrams_count(Purpose::claim);
      for (int i = 0; i < 200; ++i)
        cluster.plan(
            {.after = milliseconds(i), .node = cluster.any_node(), .caller = fmt::format("{} {}", name, i)});
      cluster.pass(seconds(1));
      return cluster.datagrams_count(Purpose::claim) - before;
    };
    const std::uint64_t usual = claims_of_new_callers("earlier");

    const auto right = cluster.clock_skew(3);
    cluster.set_clock_skew(3, right + std::chrono::days(1));
    send_in_turn(cluster, 3, 2);
    cluster.pass(seconds(2));
    cluster.set_clock_skew(3, right);
    cluster.replace_oldest(6, seconds(4), [&](Duration time) { cluster.pass(time); });

    CHECK(claims_of_new_callers("later") < usual * 3 / 2);
  }

  TEST_CASE("after a reset, a caller gets the whole limit again") {
    for (const std::string_view rule : {strict_five, std::string_view("limits: [{requests: 5, per: 1h}]")}) {
      CAPTURE(rule);
      CallerCluster cluster(rule, {});
      send_in_turn(cluster, 0, 2);
      cluster.pass(milliseconds(10));
      for (const auto& [caller, outcomes] : std::exchange(cluster.callers, {}))
        cluster.correct(1, caller, 0, "k");
      cluster.pass(seconds(1));

      for (int caller = 0; caller < 30; ++caller)
        for (int i = 0; i < 9; ++i)
          cluster.plan({.after = milliseconds(caller) + cluster.within(milliseconds(1)),
                        .node = cluster.any_node(),
                        .caller = std::to_string(caller)});
      cluster.pass(seconds(2));
      CHECK(cluster.inexact_count(5) == 0);
    }
  }

  TEST_CASE("honest logins of a shared address pass while guessers keep the rechecks paused") {
    CallerCluster cluster("limits: [{requests: 5, per: 1h}], count_statuses: [401]", {.nodes = 5});
    for (int i = 0; i < 5 * 2500; ++i)
      cluster.plan(
          {.after = cluster.within(seconds(1)), .node = cluster.any_node(), .caller = std::to_string(i / 5)});
    cluster.pass(seconds(2));

    // Each address logs in six times in a row, then three times at once, and then at another node.
    for (int address = 0; address < 100; ++address) {
      const auto log_in = [&](int after_ms, NodeIndex node, int lasts_ms) {
        cluster.plan({.after = milliseconds(1000 + 25 * address + after_ms),
                      .node = node,
                      .caller = "honest " + std::to_string(address),
                      .status = 200,
                      .lasts = milliseconds(lasts_ms)});
      };
      for (int i = 0; i < 6; ++i) log_in(20 * i, 0, 10);
      for (int i = 0; i < 3; ++i) log_in(130, 0, 100);
      log_in(150, 1, 10);
    }
    cluster.run_traffic(seconds(4), 3750, [&]() -> CallerCluster::Planned {
      return {.caller = std::to_string(cluster.random().below(2500))};
    });

    for (int address = 0; address < 100; ++address)
      CHECK(cluster.callers["honest " + std::to_string(address)].passed == 10);
  }
}

}  // namespace starling::sim
