/// Levels and formats of the log.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace starling {

enum class LogLevel : std::uint8_t { trace, debug, info, warn, error };
inline constexpr std::size_t log_levels_count = static_cast<std::size_t>(LogLevel::error) + 1;

constexpr std::string_view name(LogLevel level) {
  constexpr std::array<std::string_view, log_levels_count> names{"trace", "debug", "info", "warn", "error"};
  return names[static_cast<std::size_t>(level)];
}

/// `text`: one readable line for each event. `json`: one JSON object for each event, on one line.
enum class LogFormat : std::uint8_t { text, json };

}  // namespace starling
