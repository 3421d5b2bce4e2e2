#include "base/utc_text.hpp"

#include <absl/time/time.h>

#include <algorithm>

namespace starling {
namespace {

std::string formatted_in_utc(const char* format, std::uint64_t epoch_s) {
  return absl::FormatTime(format, absl::FromUnixSeconds(static_cast<std::int64_t>(epoch_s)),
                          absl::UTCTimeZone());
}

}  // namespace

std::string utc_text(std::uint64_t epoch_s) {
  return formatted_in_utc("%Y-%m-%dT%H:%M:%SZ", epoch_s);
}

std::string http_date(std::uint64_t epoch_s) {
  constexpr std::uint64_t last_second = 253'402'300'799;
  return formatted_in_utc("%a, %d %b %Y %H:%M:%S GMT", std::min(epoch_s, last_second));
}

}  // namespace starling
