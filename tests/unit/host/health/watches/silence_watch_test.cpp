#include "health/watches/silence_watch.hpp"

#include <doctest/doctest.h>

#include <algorithm>

#include "health/advice/advice.hpp"

namespace starling {
namespace {

struct WatchedTraffic {
  SilenceWatch watch;
  SilenceWatch::Totals totals;
  Instant now{std::chrono::seconds(1)};

  /// True if there is advice at any time.
  bool alarms(int minutes, int per_minute, bool are_peers_asked = false) {
    NodeStatus status;
    for (int second = 0; second < 60 * minutes; ++second) {
      totals.requests +=
          static_cast<std::uint64_t>((second + 1) * per_minute / 60 - second * per_minute / 60);
      totals.counts_received += are_peers_asked ? 1 : 0;
      watch.look(totals, now += std::chrono::seconds(1));
      if (!status.silence) status.silence = watch.found(now);
    }
    return std::ranges::count(advice_of(status), std::string_view("no_longer_asked"), &Advice::code) > 0;
  }
};

}  // namespace

TEST_SUITE("health.silence_watch") {
  TEST_CASE_FIXTURE(WatchedTraffic, "a sudden stop is told until requests come again") {
    CHECK_FALSE(alarms(5, 4200, true));
    CHECK_FALSE(alarms(1, 0));
    CHECK(alarms(2, 0));
    CHECK_FALSE(alarms(1, 60));
  }
  TEST_CASE_FIXTURE(WatchedTraffic, "an idle cluster, a short try and a quiet night are not") {
    for (const auto& [minutes, per_minute] :
         {std::pair(60, 0), {1, 6000}, {60, 0}, {60, 4200}, {10, 20}, {60, 0}})
      CHECK_FALSE(alarms(minutes, per_minute));
  }
  TEST_CASE_FIXTURE(WatchedTraffic, "gateways that turn to other nodes are not") {
    CHECK_FALSE(alarms(5, 4200));
    CHECK_FALSE(alarms(10, 0, true));
  }
}

}  // namespace starling
