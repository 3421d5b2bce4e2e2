/// Chooses the time between two heartbeats to one peer. It grows with the cluster, because every node sends
/// to every other node.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace starling {

inline constexpr std::uint32_t large_nodes_min_default = 8;

struct HeartbeatInterval {
  static constexpr Duration fast = std::chrono::milliseconds(200);
  /// The longest interval with which a dead node is noticed as soon as with the fast one (`patience_at`).
  static constexpr Duration medium = std::chrono::milliseconds(500);
  static constexpr Duration slow = std::chrono::seconds(1);
  static constexpr std::uint32_t slow_nodes_min = 50;

  std::optional<Duration> configured;  ///< set by the operator; it applies to clusters of any size
  std::uint32_t large_nodes_min = large_nodes_min_default;

  Duration with_nodes(std::uint32_t nodes_count) const {
    if (configured) return *configured;
    if (nodes_count >= slow_nodes_min) return slow;
    return nodes_count >= large_nodes_min ? medium : fast;
  }
};

}  // namespace starling
