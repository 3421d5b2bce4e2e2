/// Opens the log of a `starling node` process on stderr. Colours are used on a terminal, unless NO_COLOR is
/// set or TERM is "dumb".
#pragma once

#include <expected>
#include <string>

#include "config/settings.hpp"
#include "log/log.hpp"

namespace starling {

/// Error: one line of text.
std::expected<Log, std::string> open_log(const Settings& settings);

}  // namespace starling
