/// Finds time zones by their names in the tz database, such as Europe/Berlin. The data is in the program: the
/// files of the machine are not read, because they may be missing, or differ between nodes.
#pragma once

#include <absl/time/time.h>

#include <optional>
#include <string_view>

namespace starling {

/// Nothing if there is no such zone. Names are case-sensitive.
std::optional<absl::TimeZone> find_time_zone(std::string_view name);

/// A known zone that was probably meant, such as Asia/Shanghai for "asia/shanghai" or "shanghai"; empty if
/// there is none.
std::string_view similar_time_zone(std::string_view name);

}  // namespace starling
