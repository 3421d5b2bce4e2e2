#include "base/rule_room.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <vector>

#include "base/random.hpp"

namespace starling {
namespace {

/// Returns how much the rule has got.
std::size_t take_all(RuleRoom& room, std::uint32_t rule) {
  std::size_t taken = 0;
  for (; room.fits(RuleTag{rule}); ++taken) room.take(RuleTag{rule});
  return taken;
}

}  // namespace

TEST_SUITE("base.rule_room") {
  TEST_CASE("one rule can hold the whole size, and then each other rule its reserve") {
    RuleRoom room(1200);
    room.set_rules_count(2);
    CHECK(take_all(room, 7) == 1200);
    CHECK(take_all(room, 8) == 100);
    CHECK(room.fullest() == RuleTag{7});
    CHECK(room.filled() == 1200);
    room.give_back(RuleTag{8}, 100);
    CHECK(take_all(room, 7) == 0);
    room.give_back(RuleTag{7}, 300);
    CHECK(take_all(room, 8) == 400);
  }

  TEST_CASE("a rule that is added during a flood gets its reserve") {
    RuleRoom room(1200);
    REQUIRE(take_all(room, 7) == 1200);
    room.set_rules_count(5);
    CHECK(take_all(room, 7) == 0);
    for (std::uint32_t rule = 8; rule < 12; ++rule) CHECK(take_all(room, rule) == 50);
  }

  TEST_CASE("thousands of sent limits divide one reserve, and leave those of the other rules") {
    RuleRoom room(120'000);
    std::vector<RuleTag> sent(3000);
    for (std::uint32_t i = 0; i < sent.size(); ++i) sent[i] = RuleTag{5000 - i};
    room.set_rules_count(2 + sent.size(), sent);
    CHECK(take_all(room, 5000) == 120'000);
    for (std::uint32_t rule = 2001; rule < 5000; ++rule) REQUIRE(take_all(room, rule) == 3);
    CHECK(take_all(room, 7) == 10'000);
    CHECK(take_all(room, 8) == 10'000);
    for (std::uint32_t rule = 9; rule < 100; ++rule) take_all(room, rule);
    CHECK(room.total() <= 180'000);
  }

  TEST_CASE("any number of tags holds at most eleven eighths of the size") {
    for (const bool begins_with_flood : {false, true}) {
      RuleRoom room(800);
      if (begins_with_flood) take_all(room, 0);
      for (std::uint32_t rule = 1; rule < 5000; ++rule)
        if (room.fits(RuleTag{rule})) room.take(RuleTag{rule});
      take_all(room, 0);
      CHECK(room.total() <= 1100);
    }
  }

  TEST_CASE("whatever the others take and give back, a rule below its reserve fits") {
    Random random(1);
    RuleRoom room(400);
    room.set_rules_count(4);
    std::array<std::size_t, 7> used{};
    for (int step = 0; step < 100'000; ++step) {
      const RuleTag rule{static_cast<std::uint32_t>(random.below(1 + random.below(used.size())))};
      std::size_t& held = used.at(rule.value);
      REQUIRE(room.used_by(rule) == held);
      REQUIRE((held >= 20 || room.fits(rule)));
      const std::size_t given = random.chance(0.01) ? random.below(held + 1) : 0;
      room.give_back(rule, given);
      held -= given;
      if (!room.fits(rule)) continue;
      room.take(rule);
      ++held;
      REQUIRE(room.total() <= 550);
    }
  }
}

}  // namespace starling
