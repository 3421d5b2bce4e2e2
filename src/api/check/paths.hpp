/// The paths of checks, reports and renewals.
#pragma once

#include <string_view>

namespace starling::check {

inline constexpr std::string_view check_path = "/v1/check";
/// /v1/check for the nginx module: the query has all entries, and answers may come in any order.
inline constexpr std::string_view module_path = "/v1/module/check";
inline constexpr std::string_view report_path = "/v1/report";
inline constexpr std::string_view renew_path = "/v1/renew";

/// True for /v1/check, everything below it, and `module_path`.
inline bool is_check_path(std::string_view path) {
  if (!path.starts_with(check_path)) return path == module_path;
  return path.size() == check_path.size() || path[check_path.size()] == '/';
}

}  // namespace starling::check
