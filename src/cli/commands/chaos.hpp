/// `starling simulate --chaos` and `--restarts`: run simulated clusters with random faults and check them. A
/// seed determines the whole scenario, so a failure can be reproduced.
#pragma once

#include <cstdint>

namespace starling::cli {

/// Runs the scenario of one seed and prints its events. Returns the exit code: 0 all checks passed, 1 a check
/// failed.
int tell_chaos(std::uint64_t seed);

/// Runs the scenarios of the seeds from `first` to `last` inclusive. Prints a line for each failure and a
/// summary. Returns the same exit codes.
int run_chaos_band(std::uint64_t first, std::uint64_t last);

/// The same for nodes that are restarted again and again.
int tell_restarts(std::uint64_t seed);
int run_restarts_band(std::uint64_t first, std::uint64_t last);

}  // namespace starling::cli
