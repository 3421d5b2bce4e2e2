#include "health/advice/peer_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"

namespace starling {
namespace {

TEST_SUITE("health.peer_advice") {
  TEST_CASE("the clocks to check are those of the minority") {
    NodeStatus status;
    status.peers.assign(3, {.state = "alive"});
    CHECK(advised(status).empty());
    status.peers[0].clock_skew_ms = 3000;
    CHECK(advice_says(status, "(NTP) there."));
    status.peers[1].clock_skew_ms = 3000;
    CHECK(advice_says(status, "(NTP) there and here."));
    status.peers[2].clock_skew_ms = 3000;
    CHECK(advised(status) == "to_do clock_skew");
    CHECK(advice_says(status, "(NTP) on this machine."));
  }

  TEST_CASE("the remedy for a lag is the peer's egress limit if the peer says that it is held back") {
    NodeStatus status{.state = EngineState::ready};
    status.peers = {{.state = "alive", .lag_ms = 2000, .is_held_back = true}};
    CHECK(advised(status).empty());
    status.peers[0].lag_ms = 2001;
    CHECK(advised(status) == "to_do peer_lag");
    CHECK(advice_says(status, "Raise --egress-limit there."));
    status.peers[0].is_held_back = false;
    CHECK(advice_says(status, "may be blocked or lose packets"));
  }
}

}  // namespace
}  // namespace starling
