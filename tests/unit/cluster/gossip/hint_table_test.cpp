#include "gossip/hint_table.hpp"

#include <doctest/doctest.h>

#include "gossip/flush_rule.hpp"

namespace starling {

TEST_SUITE("gossip.hint_table") {
  TEST_CASE("hints of different nodes add up until they are published, and each gets one alarm") {
    HintTable table;
    std::vector<HintTable::Alarm> alarms;
    Instant now{};
    const auto hint_from = [&](std::uint32_t node) {
      table.add(OriginId{node}, {.counter = 7, .row = 10 * node, .remaining = 5, .hits = 1, .wait_us = 1000},
                30, now, alarms);
      return alarms.size();
    };
    CHECK(hint_from(1) == 0);
    CHECK(hint_from(1) == 0);
    now += std::chrono::milliseconds(2);
    CHECK(hint_from(2) == 0);
    REQUIRE(hint_from(3) == 2);
    CHECK((alarms[0].to == OriginId{2} && alarms[0].row == 20));
    CHECK(hint_from(4) == 3);
  }

  TEST_CASE("a full table answers with an alarm, and has room again later") {
    HintTable table;
    std::vector<HintTable::Alarm> alarms;
    for (std::uint64_t counter = 0; counter <= HintTable::hints_max; ++counter)
      table.add(OriginId{1}, {.counter = counter, .remaining = 5, .hits = 1}, 30, {}, alarms);
    CHECK(alarms.size() == 1);
    CHECK(table.size() == HintTable::hints_max);
    table.expire(Instant(std::chrono::seconds(1)));
    CHECK(table.size() == 0);
  }

  TEST_CASE("all that nodes may hold, with or without a hint, is less than what remains") {
    for (const std::uint32_t nodes : {12U, 31U, 100U}) {
      for (std::uint32_t remaining = 1; remaining < 2000; ++remaining) {
        const auto is_silent = [&](Hits hits) {
          return urgency(hits, remaining - hits, nodes) != Urgency::now ||
                 is_single_and_safe(hits, remaining - hits, nodes);
        };
        Hits silent = 0;
        while (is_silent(silent + 1)) ++silent;
        std::uint32_t hinted = 0;
        while (!is_alarming(hinted + 1, remaining, nodes)) ++hinted;
        REQUIRE(silent * nodes + hinted < remaining);
      }
    }
  }
}

}  // namespace starling
