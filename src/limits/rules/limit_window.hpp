/// Translates the kinds of limits to the windows in which their counters travel, and back.
///
/// Nodes exchange counters of windows of fixed length only. So the counters of a calendar period travel in an
/// *envelope*: the window of `envelope_s` in which the period begins. Tables keep it until two more
/// lengths after its end, which is after the end of the next period. The counter's key contains the beginning
/// of the period, so two periods in one envelope have different counters. Nodes that know no calendars store
/// these counters and pass them on.
#pragma once

#include <starling/request.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "calendar/calendar.hpp"
#include "counter/row_ids.hpp"

namespace starling {

/// In seconds, by `Period`. Each is at least as long as its period, with an hour more where clocks change,
/// and a length that nobody chooses for a window. They must never change: other versions use them too, and
/// runtime overrides name a calendar period by them.
inline constexpr std::array<std::uint32_t, 5> envelope_s{0, 93'601, 612'001, 2'685'601, 31'622'399};

/// The period whose envelope this is; `none` if it is none.
constexpr Period period_of_window(std::uint32_t window_s) {
  for (std::size_t i = 1; i < envelope_s.size(); ++i)
    if (envelope_s[i] == window_s) return static_cast<Period>(i);
  return Period::none;
}
constexpr std::uint32_t envelope_s_of(Period period) {
  return envelope_s[static_cast<std::size_t>(period)];
}

static_assert(std::all_of(envelope_s.begin() + 1, envelope_s.end(), [](std::uint32_t length_s) {
  return is_kept_longer(length_s) && is_kept_longer(correction_window({.length_s = length_s}).length_s);
}));

/// `fixed` or `calendar`, for a counter of hits.
constexpr LimitKind kind_of(const Window& window) {
  return period_of_window(window.length_s) == Period::none ? LimitKind::fixed : LimitKind::calendar;
}

/// When the limit that counts in this window has certainly begun anew, in ms since the epoch.
constexpr std::uint64_t latest_end_ms(const Window& window) {
  return window.end_ms() + (kind_of(window) == LimitKind::calendar ? window.length_ms() : 0);
}

/// When the window or the period ends, in seconds since the epoch; 0 for other kinds of limits.
constexpr std::uint64_t end_s_of(const LimitStatus& status) {
  return status.kind() == LimitKind::calendar ? status.window_id + status.window_s
                                              : (status.window_id + 1) * status.window_s;
}

}  // namespace starling
