/// CPU time, memory and open files of this process, for the `process_*` metrics that all Prometheus clients
/// have.
#pragma once

#include <cstdint>

namespace starling::metrics {

struct ProcessUsage {
  double cpu_s = 0;  ///< user and system, of all threads
  std::uint64_t resident_bytes = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t open_fds = 0;
  std::uint64_t max_fds = 0;
  double started_at_s = 0;  ///< since the epoch
};

/// Reads the values from the operating system. A value that is not available is 0.
///
/// Since Linux 6.2 the number of open files is the size of /proc/self/fd. On older systems its entries are
/// counted, which takes longer the more files are open.
ProcessUsage process_usage();

}  // namespace starling::metrics
