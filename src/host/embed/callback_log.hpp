/// Sends the log lines of an embedded node to a function of the program that embeds it.
#pragma once

#include <starling/node.hpp>

#include "log/log.hpp"

namespace starling::embed {

/// Calls `take` for each line of at least `level`, synchronously on the thread that logs. If `take` is null,
/// nothing is logged.
Log make_callback_log(std::function<void(LogLevel, std::string_view)> take, LogLevel level);

}  // namespace starling::embed
