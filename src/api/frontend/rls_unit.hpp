/// Units of Envoy's Rate Limit Service (SECOND, MINUTE and so on), and the length of their windows in
/// seconds. A month has 30 days, a year 365.
///
/// The numbers are those of `RateLimitResponse.RateLimit.Unit`. The limit that a request may carry itself
/// (`descriptors[].limit`) uses the same ones.
///
/// There is no unit for a window of another length, such as 10 s. A limit of 100 per 10 s is reported as 100
/// per UNKNOWN. Envoy then leaves the policy (`100;w=10`) out of its x-ratelimit-limit header, and still
/// reports limit, remaining and reset. The alternative, to convert it to 10 per second, would report a limit
/// that is not the real one, and `remaining` could be higher than this limit.
#pragma once

#include <starling/request.hpp>

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace starling {

enum class RlsUnit : std::uint8_t { unknown, second, minute, hour, day, month, year, week };

struct RlsUnitRow {
  RlsUnit unit;
  std::string_view name;  ///< as in JSON
  std::uint32_t window_s;
};

inline constexpr std::array rls_units{
    RlsUnitRow{RlsUnit::second, "SECOND", 1},         RlsUnitRow{RlsUnit::minute, "MINUTE", 60},
    RlsUnitRow{RlsUnit::hour, "HOUR", 3'600},         RlsUnitRow{RlsUnit::day, "DAY", 86'400},
    RlsUnitRow{RlsUnit::month, "MONTH", 30 * 86'400}, RlsUnitRow{RlsUnit::year, "YEAR", 365 * 86'400},
    RlsUnitRow{RlsUnit::week, "WEEK", 7 * 86'400},
};

constexpr RlsUnit rls_unit_of(std::uint32_t window_s) {
  for (const RlsUnitRow& row : rls_units)
    if (row.window_s == window_s) return row.unit;
  return RlsUnit::unknown;
}

constexpr RlsUnit rls_unit_of(const LimitStatus& limit) {
  switch (limit.period) {
    case Period::none:
      return rls_unit_of(limit.window_s);
    case Period::day:
      return RlsUnit::day;
    case Period::week:
      return RlsUnit::week;
    case Period::month:
      return RlsUnit::month;
    case Period::year:
      return RlsUnit::year;
  }
  return RlsUnit::unknown;
}

/// Returns nothing for UNKNOWN and for numbers that are not a unit.
constexpr std::optional<std::uint32_t> rls_window_s(std::uint32_t unit) {
  for (const RlsUnitRow& row : rls_units)
    if (static_cast<std::uint32_t>(row.unit) == unit) return row.window_s;
  return std::nullopt;
}

constexpr std::string_view name(RlsUnit unit) {
  for (const RlsUnitRow& row : rls_units)
    if (row.unit == unit) return row.name;
  return "UNKNOWN";
}

}  // namespace starling
