#include "membership/heartbeat_loss.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

TEST_SUITE("membership.heartbeat_loss") {
  TEST_CASE("loss is measured, also where the numbers go around, and ends when heartbeats arrive again") {
    HeartbeatLoss loss;
    std::uint16_t number = 65'400;
    for (int i = 0; i < 200; ++i) {
      number = HeartbeatLoss::after(number);
      if (i % 4 != 0) loss.on_heartbeat(number);
    }
    CHECK(loss.percent() == 25);
    for (std::size_t i = 0; i < HeartbeatLoss::mended_after_count; ++i) loss.on_heartbeat(++number);
    CHECK(loss.percent() == 0);
  }

  TEST_CASE("an outage, repeated heartbeats and a changed order are no loss") {
    HeartbeatLoss loss;
    loss.on_heartbeat(0);
    CHECK_FALSE(loss.is_counted());
    for (const int number : {1, 40, 42, 41, 44, 44, 43, 46, 45, 48, 47, 50, 49, 5000, 51}) {
      loss.on_heartbeat(static_cast<std::uint16_t>(number));
      CHECK(loss.percent() == 0);
    }
  }
}

}  // namespace
}  // namespace starling
