#include "io/memory_limit.hpp"

#include <fmt/format.h>
#include <uv.h>

#include <algorithm>
#include <fstream>

namespace starling {

std::uint64_t memory_limit_bytes(const std::string& root) {
  std::uint64_t least = uv_get_total_memory();
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const bool is_v2 = line.starts_with("0::/");
    if (!is_v2 && !line.contains(":memory:/")) continue;
    // The limits of parents apply too, and a container may have its own group mounted at the top.
    for (std::string group = line.substr(line.find('/')) + '/'; !group.empty();) {
      group.resize(group.rfind('/'));
      std::ifstream file(is_v2 ? fmt::format("{}/sys/fs/cgroup{}/memory.max", root, group)
                               : fmt::format("{}/sys/fs/cgroup/memory{}/memory.limit_in_bytes", root, group));
      if (std::uint64_t bytes = 0; file >> bytes) least = std::min(least, bytes);
    }
  }
  return least;
}

}  // namespace starling
