#include "log/log.hpp"

#include <fmt/format.h>

#include "io/loop.hpp"

namespace starling {

void Logger::write(LogLevel level, LogFields fields, fmt::string_view text, fmt::format_args args) {
  const std::string message = fmt::vformat(text, args);
  ++stats_.lines[static_cast<std::size_t>(level)];
  sink_->take(
      {.at = Loop::wall(), .level = level, .message = message, .fields = {fields.begin(), fields.size()}});
}

LogStats Logger::stats() const {
  LogStats stats = sink_ != nullptr ? sink_->losses() : LogStats{};
  stats.lines = stats_.lines;
  return stats;
}

}  // namespace starling
