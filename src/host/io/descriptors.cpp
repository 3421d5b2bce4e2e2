#include "io/descriptors.hpp"

#include <sys/resource.h>

#include <algorithm>

#include "base/memory_model.hpp"

namespace starling {
namespace {

/// Reserved for the node itself: standard streams, epoll, event and signal pipes, two UDP sockets, listeners,
/// resolver, the watcher of the configuration and a reload in its thread. A new node has 24 open.
constexpr std::uint64_t own_descriptors = 64;
constexpr std::uint64_t admin_max = 500;
constexpr std::uint64_t connections_min = 4;
/// A reserve is one of so many parts: over 10,000 with the 65,536 descriptors of the systemd unit.
constexpr std::size_t reserve_parts = 6;
constexpr std::size_t reserve_min = 1000;  // or an equal share, if that is less

/// By gRPC, which takes the most. Measured after reconnections: 21 and 43 KiB, and 4 KiB in the kernel.
constexpr std::uint64_t plain_connection_bytes = std::uint64_t{32} << 10;
constexpr std::uint64_t tls_connection_bytes = std::uint64_t{56} << 10;
/// Servers check the timeouts of all their connections in one step of the event loop.
constexpr std::uint64_t in_memory_max = 100'000;

std::uint64_t left_of(std::uint64_t all, std::uint64_t taken) {
  return all - std::min(all, taken);
}

}  // namespace

std::uint64_t raise_descriptors_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = limit.rlim_max;
  return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

std::size_t ConnectionBounds::max_of(std::size_t own, std::span<const std::size_t> open) const {
  const std::size_t reserve =
      std::max(gateways / reserve_parts, std::min(gateways / open.size(), reserve_min));
  std::size_t by_descriptors = gateways;
  std::size_t by_memory = in_memory;
  for (std::size_t other = 0; other < open.size(); ++other) {
    if (other == own) continue;
    by_descriptors = left_of(by_descriptors, std::max(open[other], reserve));
    by_memory = left_of(by_memory, open[other]);
  }
  return std::clamp<std::size_t>(by_descriptors, connections_min, std::max(by_memory, in_memory_min));
}

ConnectionBounds connection_bounds(const ConnectionResources& resources) {
  const std::uint64_t descriptors = left_of(resources.descriptors, own_descriptors);
  const std::uint64_t admin = std::clamp(descriptors / 8, connections_min, admin_max);
  const std::uint64_t bytes =
      left_of(resources.memory_bytes,
              MemoryModel::empty_node_bytes + MemoryModel().full_table_bytes(resources.counters_max));
  const std::uint64_t bytes_each = resources.has_tls ? tls_connection_bytes : plain_connection_bytes;
  return {.gateways = static_cast<std::size_t>(left_of(descriptors, admin)),
          .in_memory = static_cast<std::size_t>(std::min(bytes / bytes_each, in_memory_max)),
          .admin = static_cast<std::size_t>(admin)};
}

}  // namespace starling
