"""When windows and calendar periods begin and end. All times are milliseconds since the epoch."""

import calendar
import functools
from datetime import date, datetime, time, timedelta
from typing import NamedTuple
from zoneinfo import ZoneInfo

PERIODS = ("day", "week", "month", "year")
WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
QUARTER_HOUR_MS = 900_000  # every time zone has its midnight at a multiple of this


class Window(NamedTuple):
    per: str  # a period, or seconds such as "37s"
    time_zone: str = ""
    starts_on: str = ""

    def around(self, now: int) -> tuple[int, int]:
        """The beginning and the end."""
        if self.per in PERIODS:
            return _period_around(self, now - now % QUARTER_HOUR_MS)
        length = int(self.per[:-1]) * 1000
        return now - now % length, now - now % length + length

    def begins_on(self, day: date) -> bool:
        match self.per:
            case "week":
                return WEEKDAYS[day.weekday()] == (self.starts_on or "monday")
            case "month":
                return day.day == min(int(self.starts_on or 1), calendar.monthrange(day.year, day.month)[1])
            case "year":
                return f"{day.month:02}-{day.day:02}" == (self.starts_on or "01-01")
        return True


@functools.lru_cache(maxsize=4096)
def _period_around(window: Window, now: int) -> tuple[int, int]:
    zone = ZoneInfo(window.time_zone or "UTC")

    def next_beginning(day: date, step: timedelta) -> int:
        while not window.begins_on(day):
            day += step
        return int(datetime.combine(day, time(), zone).timestamp()) * 1000

    today, one_day = datetime.fromtimestamp(now // 1000, zone).date(), timedelta(days=1)
    return next_beginning(today, -one_day), next_beginning(today + one_day, one_day)
