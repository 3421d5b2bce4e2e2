/// Builds the JSON body of a request to `/v1/overrides` from the flags of a command.
///
/// Values are also checked here, so that a mistake is reported as wrong usage and names the flag. The node
/// checks them again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/terminal/output.hpp"

namespace starling::cli {

/// Values of the flags of `override`, `learning`, `enforce` and `ignore`.
struct OverrideFlags {
  std::string rule;  ///< empty: all rules
  std::string principal;
  std::vector<std::string> match;   ///< "principal=alice"
  std::vector<std::string> limits;  ///< "2000/10s"
  bool unlimited = false;
  std::string expires;  ///< "1h" or a date; empty: never
  std::string as;       ///< name of the person or program that makes the change
  std::string starts_on = {};
  std::string time_zone = {};
  std::string burst = {};
  std::optional<std::uint64_t> at_once = {};
  std::string extends = {};
};

/// "2000/10s" as `{"requests":2000,"per":"10s"}`, and with a unit as `{"amount":"50usd",...}`; nothing if it
/// is not a valid limit.
std::optional<Json> parse_limit(std::string_view text);
/// The error for a value of `--limit` or `--expires`; empty if the value is valid.
std::string wrong_limit(const std::string& text);
std::string wrong_expires(const std::string& text);

/// The part that all bodies have: kind, rule, callers, and who makes the change.
Json subject_body(std::string_view kind, const OverrideFlags& flags);
/// The same with limits or `unlimited`, and the expiry.
Json limits_body(const OverrideFlags& flags);
Json learning_body(const OverrideFlags& flags, bool learning);
Json caller_body(std::string_view kind, const OverrideFlags& flags);

}  // namespace starling::cli
