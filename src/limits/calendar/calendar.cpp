#include "calendar/calendar.hpp"

#include <absl/time/civil_time.h>
#include <absl/time/time.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/check.hpp"
#include "calendar/time_zones.hpp"

namespace starling {
namespace {

/// The period that was computed last. A scan of the counters asks for the same one for each caller.
/// Start and length share one word, so that no thread can read half of another thread's period.
class LastPeriod {
 public:
  PeriodSpan get() const {
    const std::uint64_t word = word_.load(std::memory_order_relaxed);
    const std::uint64_t start_s = word >> length_bits;
    return {.start_s = start_s, .end_s = start_s + (word & length_s_max)};
  }
  void set(PeriodSpan span) {
    const std::uint64_t length_s = span.end_s - span.start_s;
    const bool fits = length_s <= length_s_max && span.start_s >> (64 - length_bits) == 0;
    if (fits) word_.store(span.start_s << length_bits | length_s, std::memory_order_relaxed);
  }

 private:
  static constexpr unsigned length_bits = 25;  // for a year
  static constexpr std::uint64_t length_s_max = (std::uint64_t{1} << length_bits) - 1;

  std::atomic<std::uint64_t> word_ = 0;
};

struct KnownCalendar {
  Calendar calendar;
  absl::TimeZone zone;
};

std::array<LastPeriod, calendars_max> last_periods;

/// Each place is filled once and never changed, so no thread needs a lock.
std::array<std::atomic<const KnownCalendar*>, calendars_max> known_calendars;

const KnownCalendar& known(CalendarId id) {
  STARLING_CHECK(id != no_calendar && id <= calendars_max);
  const KnownCalendar* const known = known_calendars[id - 1];
  STARLING_CHECK(known != nullptr);
  return *known;
}

/// The day of this month; the last one if the month is shorter.
absl::CivilDay day_in(absl::CivilMonth month, std::uint32_t day) {
  const absl::CivilDay last = absl::CivilDay(month + 1) - 1;
  return std::min(absl::CivilDay(month) + (day - 1), last);
}

/// The first day of the period with the number `index`, counted from the one that `day` is in or near.
absl::CivilDay first_day(const Calendar& calendar, absl::CivilDay day, std::int64_t index) {
  switch (calendar.period) {
    case Period::week: {
      const std::int64_t weekday = static_cast<int>(absl::GetWeekday(day)) + 1;  // 1 is Monday
      return day - (weekday - std::int64_t{calendar.starts_on}) + 7 * index;
    }
    case Period::month:
      return day_in(absl::CivilMonth(day) + index, calendar.starts_on);
    case Period::year:
      return day_in(absl::CivilMonth(day.year() + index, calendar.starts_on / 100), calendar.starts_on % 100);
    case Period::none:
    case Period::day:
      break;
  }
  return day + index;
}

std::uint64_t begin_s(absl::CivilDay day, const absl::TimeZone& zone) {
  return static_cast<std::uint64_t>(
      std::max<std::int64_t>(absl::ToUnixSeconds(absl::FromCivil(absl::CivilSecond(day), zone)), 0));
}

}  // namespace

bool can_start_on(Period period, std::uint32_t starts_on) {
  if (period == Period::year) {
    const absl::CivilDay in_leap_year(2000, starts_on / 100, starts_on % 100);  // an overflow is carried
    return std::cmp_equal(100 * in_leap_year.month() + in_leap_year.day(), starts_on);
  }
  if (period == Period::none || starts_on == 0) return false;
  return period == Period::day ? starts_on == 1 : starts_on <= (period == Period::week ? 7U : 31U);
}

std::optional<CalendarId> find_calendar(const Calendar& calendar) {
  const auto zone = find_time_zone(calendar.time_zone);
  if (!zone) return std::nullopt;
  std::unique_ptr<const KnownCalendar> added;
  for (CalendarId id = 1; id <= calendars_max; ++id) {
    const KnownCalendar* there = known_calendars[id - 1];
    if (there == nullptr) {
      if (!added) added = std::make_unique<KnownCalendar>(KnownCalendar{calendar, *zone});
      if (known_calendars[id - 1].compare_exchange_strong(there, added.get())) {
        (void)added.release();  // it stays for good
        return id;
      }
    }
    if (there->calendar == calendar) return id;  // perhaps added by another thread just now
  }
  return std::nullopt;
}

const Calendar& calendar_of(CalendarId id) {
  return known(id).calendar;
}

PeriodSpan period_at(CalendarId id, WallTime wall) {
  const auto& [calendar, zone] = known(id);
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  LastPeriod& last = last_periods[id - 1];
  if (const PeriodSpan span = last.get(); span.contains(now_s)) return span;

  const absl::CivilDay today =
      absl::ToCivilDay(absl::FromUnixSeconds(static_cast<std::int64_t>(now_s)), zone);
  // The period that begins in the same week, month or year may still be in the future.
  int index = 1;
  while (index > -2 && begin_s(first_day(calendar, today, index), zone) > now_s) --index;
  const PeriodSpan span{.start_s = begin_s(first_day(calendar, today, index), zone),
                        .end_s = begin_s(first_day(calendar, today, index + 1), zone)};
  last.set(span);
  return span;
}

}  // namespace starling
