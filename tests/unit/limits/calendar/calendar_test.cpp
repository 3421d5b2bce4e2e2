#include "calendar/calendar.hpp"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <string>

#include "base/random.hpp"

namespace starling {
namespace {

using namespace std::chrono_literals;

/// Seconds since the epoch.
std::uint64_t utc(int year, unsigned month, unsigned day, std::chrono::seconds time = 0s) {
  const std::chrono::sys_days date{std::chrono::year(year) / std::chrono::month(month) /
                                   std::chrono::day(day)};
  return static_cast<std::uint64_t>((date.time_since_epoch() + time) / 1s);
}

WallTime at(std::uint64_t second) {
  return WallTime{std::chrono::seconds(second)};
}

PeriodSpan period_of(const Calendar& calendar, std::uint64_t second) {
  const auto id = find_calendar(calendar);
  REQUIRE(id);
  return period_at(*id, at(second));
}

/// The period that ends, and the one that begins, at `border`.
void check_border(const Calendar& calendar, std::uint64_t border) {
  CAPTURE(border);
  CHECK(period_of(calendar, border - 1).end_s == border);
  CHECK(period_of(calendar, border).start_s == border);
}

TEST_SUITE("calendar") {
  TEST_CASE("a month in Shanghai begins at midnight there, not in London") {
    const Calendar calendar{.period = Period::month, .time_zone = "Asia/Shanghai"};
    check_border(calendar, utc(2026, 12, 31, 16h));
    check_border(calendar, utc(2027, 1, 31, 16h));
    check_border(calendar, utc(2028, 2, 29, 16h));
  }

  TEST_CASE("a billing day of the 31st is the last day where there is none") {
    const Calendar calendar{.period = Period::month, .starts_on = 31};
    for (const std::uint64_t border :
         {utc(2026, 12, 31), utc(2027, 1, 31), utc(2027, 2, 28), utc(2027, 3, 31), utc(2027, 4, 30),
          utc(2028, 1, 31), utc(2028, 2, 29), utc(2028, 3, 31)})
      check_border(calendar, border);
  }

  TEST_CASE("a day has 23 or 25 hours when the clocks change") {
    const Calendar calendar{.period = Period::day, .time_zone = "Europe/Berlin"};
    const PeriodSpan spring = period_of(calendar, utc(2027, 3, 28, 12h));
    CHECK(spring.end_s - spring.start_s == 23 * 3600);
    const PeriodSpan autumn = period_of(calendar, utc(2027, 10, 31, 12h));
    CHECK(autumn.end_s - autumn.start_s == 25 * 3600);
  }

  TEST_CASE("where the clocks skip midnight, the day begins with its first moment") {
    // 2018-11-04 began at 01:00 in Sao Paulo, which was 03:00 UTC.
    check_border({.period = Period::day, .time_zone = "America/Sao_Paulo"}, utc(2018, 11, 4, 3h));
  }

  TEST_CASE("weeks and years begin on the chosen day") {
    check_border({.period = Period::week}, utc(2026, 12, 21));  // a Monday
    check_border({.period = Period::week, .starts_on = 7}, utc(2026, 12, 20));
    check_border({.period = Period::year, .starts_on = 406, .time_zone = "Europe/London"},
                 utc(2027, 4, 5, 23h));
    check_border({.period = Period::year, .starts_on = 229}, utc(2027, 2, 28));
    check_border({.period = Period::year, .starts_on = 229}, utc(2028, 2, 29));
  }

  TEST_CASE("only names of the tz database are time zones") {
    for (const std::string name : {"", "CEST", "+02:00", "asia/shanghai", "../etc/localtime", "Europe/"})
      CHECK_FALSE(find_calendar({.time_zone = name}));
    CHECK(find_calendar({.time_zone = "Europe/Berlin"}) == find_calendar({.time_zone = "Europe/Berlin"}));
    CHECK(find_calendar({.time_zone = "Europe/Berlin"}) != find_calendar({.time_zone = "Europe/Paris"}));
  }

  TEST_CASE("every moment is in one period, and periods follow each other without a gap") {
    const std::array<std::string, 8> zones{"UTC",          "Asia/Shanghai",      "Europe/Berlin",
                                           "Asia/Kolkata", "America/Sao_Paulo",  "Pacific/Kiritimati",
                                           "Asia/Beirut",  "Australia/Lord_Howe"};
    constexpr std::array<std::uint64_t, 5> longest_s{0, 25 * 3600 + 1800, 7 * 86'400 + 3600,
                                                     31 * 86'400 + 3600, 366 * 86'400 + 3600};
    Random random(20'261'221);
    for (int round = 0; round < 2000; ++round) {
      const auto period = static_cast<Period>(1 + random.below(4));
      std::uint32_t starts_on = first_of(period);
      if (period == Period::week) starts_on = static_cast<std::uint32_t>(1 + random.below(7));
      if (period == Period::month) starts_on = static_cast<std::uint32_t>(1 + random.below(31));
      if (period == Period::year)
        starts_on = static_cast<std::uint32_t>(100 * (1 + random.below(12)) + 1 + random.below(28));
      const Calendar calendar{
          .period = period, .starts_on = starts_on, .time_zone = zones[random.below(zones.size())]};
      const std::uint64_t now = utc(2002, 1, 1) + random.below(60ULL * 365 * 86'400);
      CAPTURE(calendar.time_zone);
      CAPTURE(starts_on);
      CAPTURE(now);
      const PeriodSpan span = period_of(calendar, now);
      CHECK(span.contains(now));
      CHECK(span.end_s - span.start_s <= longest_s[static_cast<std::size_t>(period)]);
      CHECK(period_of(calendar, span.end_s).start_s == span.end_s);
      CHECK(period_of(calendar, span.start_s - 1).end_s == span.start_s);
    }
  }
}

}  // namespace
}  // namespace starling
