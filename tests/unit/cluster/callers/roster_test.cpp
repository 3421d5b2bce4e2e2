#include "callers/roster.hpp"

#include <doctest/doctest.h>

#include "base/random.hpp"
#include "rules/limit_window.hpp"

namespace starling {
namespace {

struct DayRoster {
  static constexpr std::uint64_t begins_s = 1'800'000'000;
  Roster roster{std::size_t{1} << 20};
  Roster::Term term{"r", envelope_s_of(Period::day), begins_s, begins_s + 86'400, begins_s + 172'800};
  WallTime wall{std::chrono::seconds(begins_s)};

  void add(std::uint64_t key, std::optional<std::string_view> principal) {
    roster.add({.key = CounterKey{~key}, .term = &term, .principal = principal}, wall);
  }
};

}  // namespace

TEST_SUITE("callers.roster") {
  TEST_CASE("a name is news once, and the order of rows does not change the digest") {
    DayRoster one;
    one.add(1, std::nullopt);
    one.add(2, "");
    one.add(1, "alice");
    const Roster::Position end = one.roster.end();
    one.add(1, std::nullopt);
    one.add(1, "mallory");
    CHECK(one.roster.end() == end);
    CHECK(one.roster.find(CounterKey{~1ULL}).value().principal == "alice");
    DayRoster other;
    other.add(1, "alice");
    other.add(2, std::nullopt);
    CHECK(other.roster.digest() != one.roster.digest());
    other.add(2, "");
    CHECK(other.roster.digest() == one.roster.digest());
    CHECK(other.roster.bytes() == one.roster.bytes());
  }

  TEST_CASE(
      "rows that take the slots of removed ones are found by key, and read in the order of their arrival") {
    DayRoster day;
    constexpr std::uint64_t count = 3000;
    for (std::uint64_t key = 0; key < count; ++key) day.add(key, std::nullopt);
    for (std::uint64_t key = count; key-- > 0;) day.add(key, std::to_string(key));

    std::uint64_t expected = count;
    day.roster.read(0, 2 * count, [&](const Roster::Entry& entry) {
      CHECK(entry.principal == std::to_string(--expected));
      CHECK(day.roster.find(entry.key).value().principal == entry.principal);
      return true;
    });
    CHECK(expected == 0);

    while (day.roster.size() > 0) day.roster.expire(day.wall + std::chrono::days(30));
    CHECK_FALSE(day.roster.find(CounterKey{~7ULL}));
    day.add(7, "again");
    CHECK(day.roster.find(CounterKey{~7ULL}).value().principal == "again");
  }

  TEST_CASE("the roster takes no more slots than its largest period, however many periods end") {
    DayRoster day;
    Random random(1);
    std::size_t size_max = 0;
    for (int period = 0; period < 20; ++period) {
      for (auto count = random.below(2000); count > 0; --count) {
        day.add(random.below(3000), random.chance(0.5) ? std::optional("a") : std::nullopt);
        size_max = std::max(size_max, day.roster.size());
      }
      CHECK(day.roster.slots_count() == size_max);

      day.wall += std::chrono::days(30);
      for (auto* seconds : {&day.term.begins_s, &day.term.ends_s, &day.term.next_ends_s})
        *seconds += std::uint64_t{30} * 86'400;
      while (day.roster.size() > 0) day.roster.expire(day.wall);
    }
    CHECK(size_max > 1000);
  }

  TEST_CASE("held rows are hidden from peers until they are many or overdue, or another row cannot wait") {
    DayRoster day;
    std::uint64_t key = 0;
    const auto add_own = [&](bool may_wait) {
      day.roster.add({.key = CounterKey{~++key},
                      .term = &day.term,
                      .principal = "a",
                      .is_own = true,
                      .may_wait = may_wait},
                     day.wall);
    };
    while (key < Roster::held_rows_max - 1) add_own(true);
    day.roster.release_overdue(Instant{});
    CHECK(day.roster.digest() == 0);
    CHECK(day.roster.shared_end() == 0);
    CHECK(day.roster.own_end() == 0);
    SUBCASE("many") {
      add_own(true);
    }
    SUBCASE("overdue") {
      day.roster.release_overdue(Instant{} + Roster::held_for_max);
    }
    SUBCASE("cannot wait") {
      day.add(1, "a");  // from a peer, so one row fewer is held
      add_own(false);
    }
    DayRoster peer;
    for (; key > 0; --key) peer.add(key, "a");
    CHECK(day.roster.digest() == peer.roster.digest());
    CHECK(day.roster.own_end() == day.roster.end());
  }

  TEST_CASE("a full roster notes the loss, and has all its room again after the counters have expired") {
    DayRoster day;
    for (std::uint64_t key = 0; key < 20'000; ++key) day.add(key, "user=alice");
    // The last name, and the loss.
    CHECK(day.roster.bytes() <= (std::size_t{1} << 20) + 2 * Roster::row_bytes + Roster::term_bytes + 11);
    const Window envelope = Roster::envelope_of(day.term);
    CHECK(std::ranges::count_if(day.roster.terms(), [](const auto& each) {
            return each.first.loss == Roster::Loss::names_full && each.first.rule == "r";
          }) == 1);
    day.term.rule = "other";
    day.add(20'000, "user=bob");
    CHECK(day.roster.find(CounterKey{~20'000ULL}));
    const WallTime expired{std::chrono::milliseconds(WindowRetention{}.expires_ms(envelope))};
    const std::size_t bytes = day.roster.bytes();
    day.roster.expire(expired);
    CHECK(day.roster.bytes() == bytes);
    for (int i = 0; i < 10; ++i) day.roster.expire(expired + std::chrono::minutes(1));
    CHECK(day.roster.bytes() == 0);
    CHECK(day.roster.digest() == 0);
    CHECK(day.roster.terms().empty());
  }

  TEST_CASE("a term that no table would keep is ignored") {
    DayRoster day;
    SUBCASE("no window") {
      day.term.window_s = 0;
    }
    SUBCASE("no envelope") {
      day.term.window_s = 86'400;
    }
    SUBCASE("expired") {
      day.wall += std::chrono::hours(80);
    }
    SUBCASE("far ahead") {
      day.wall -= std::chrono::hours(80);
    }
    SUBCASE("without end") {
      day.term.next_ends_s = ~std::uint64_t{0};
    }
    SUBCASE("an unknown loss") {
      day.term.loss = static_cast<Roster::Loss>(9);
    }
    day.add(1, "alice");
    CHECK(day.roster.end() == 0);
  }
}

}  // namespace starling
