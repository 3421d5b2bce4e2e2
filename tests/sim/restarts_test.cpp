/// Budgets per month while nodes restart.
#include "chaos/restarts.hpp"

#include "support.hpp"

namespace starling::sim {

TEST_SUITE("sim.restarts") {
  TEST_CASE("no hit is lost or counted twice, however the nodes are stopped") {
    const auto [first, last] = chosen_seeds(150);
    for (std::uint64_t seed = first; seed <= last; ++seed) {
      const RestartReport report = run_restarts(seed);
      REQUIRE_MESSAGE(report.failure.empty(), report.failure);
    }
  }

  /// Minutes of idle nodes between the restarts take most of the time: 365 days take 3 minutes
  /// (`sim_tests --no-skip -tc="a year*"`).
  void check_days(std::size_t nodes, std::size_t days) {
    const YearReport report = run_year(nodes, days);
    REQUIRE_MESSAGE(report.failure.empty(), report.failure);
    REQUIRE_FALSE(report.shares.empty());
    for (const std::uint64_t shares : report.shares) CHECK(shares <= nodes + 1);
    for (const std::uint64_t origins : report.origins) CHECK(origins <= 3 * nodes);
  }

  TEST_CASE("with a restart of each node a day, a month's counter does not grow") {
    check_days(2, 30);
  }
  TEST_CASE("a year of daily restarts" * doctest::skip()) {
    check_days(3, 365);
  }
}

}  // namespace starling::sim
