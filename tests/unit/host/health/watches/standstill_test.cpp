#include "health/watches/standstill.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

struct WatchedLoop {
  struct Milliseconds {
    int asleep = 0;
    int working = 0;
    int waiting = 0;
  };
  Standstill::Clocks clocks{.idle = Duration{}};
  Standstill standstill{clocks};

  Standstill::Found spend(Milliseconds ms) {
    clocks.now += std::chrono::milliseconds(ms.asleep + ms.working + ms.waiting);
    clocks.cpu += std::chrono::milliseconds(ms.working);
    clocks.idle = clocks.idle.value_or(Duration{}) + std::chrono::milliseconds(ms.asleep);
    return standstill.look(clocks);
  }
};

TEST_SUITE("health.standstill") {
  TEST_CASE("a loop that sleeps until its deadlines loses nothing") {
    WatchedLoop loop;
    for (int i = 0; i < 5; ++i) CHECK(loop.spend({.asleep = 1000}).stood == Duration{});
  }

  TEST_CASE("a pause is told at once with its length, although the loop takes it for sleep") {
    WatchedLoop loop;
    loop.standstill.on_turn(loop.clocks.now, loop.clocks.now);
    CHECK(loop.standstill.is_waking(loop.clocks.now + std::chrono::seconds(27)));
    CHECK(loop.spend({.asleep = 27'000}).stood == std::chrono::seconds(27));
  }

  TEST_CASE(
      "a loop that works all the time is overloaded; one that waits for the CPU again and again stands "
      "still") {
    WatchedLoop loop;
    CHECK(loop.spend({.working = 3000}).is_overloaded);
    CHECK_FALSE(loop.spend({.working = 100, .waiting = 900}).is_overloaded);
    CHECK(loop.spend({.working = 100, .waiting = 900}).stood == Duration{});
    CHECK(loop.spend({.working = 100, .waiting = 900}).stood == std::chrono::milliseconds(2700));
  }

  TEST_CASE("a loop that does not measure its sleep is never overloaded, but its pauses are found") {
    Standstill::Clocks clocks;
    Standstill standstill(clocks);
    clocks.now += std::chrono::seconds(5);
    const Standstill::Found found = standstill.look(clocks);
    CHECK(found.stood == Duration{});
    CHECK_FALSE(found.is_overloaded);
    standstill.on_turn(clocks.now, clocks.now);
    clocks.now += std::chrono::seconds(5);
    CHECK(standstill.look(clocks).stood == std::chrono::seconds(5));
  }
}

}  // namespace
}  // namespace starling
