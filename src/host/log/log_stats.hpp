/// Number of log lines since the start, for metrics and advice.
#pragma once

#include <array>
#include <cstdint>

#include "log/log_level.hpp"

namespace starling {

struct LogStats {
  std::array<std::uint64_t, log_levels_count> lines{};  ///< by level, dropped lines included
  std::uint64_t dropped = 0;  ///< lines lost because the output was too slow or failed
  int error = 0;              ///< errno of the last loss; 0: the output was too slow
  bool is_failing = false;    ///< lines were lost, and the output has taken nothing since
};

}  // namespace starling
