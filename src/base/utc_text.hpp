/// Writes times in UTC. `epoch_s` is the number of seconds since 1970-01-01.
#pragma once

#include <cstdint>
#include <string>

namespace starling {

/// "1994-11-06T08:49:37Z" (RFC 3339).
std::string utc_text(std::uint64_t epoch_s);

/// "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110, section 5.6.7). The format ends with the year 9999; later dates
/// are written as its last second.
std::string http_date(std::uint64_t epoch_s);

}  // namespace starling
