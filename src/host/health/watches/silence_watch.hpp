/// Notices that a busy cluster is no longer asked. Gateways that cannot reach it let all requests pass, and
/// nothing else shows that.
///
/// Only a sudden stop counts, because traffic that fades is a quiet night. While peers send counts, gateways
/// have only turned to other nodes.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace starling {

class SilenceWatch {
 public:
  static constexpr std::uint64_t busy_per_minute_min = 60;
  static constexpr Duration silent_after = std::chrono::minutes(2);
  /// Since the start of the node.
  struct Totals {
    std::uint64_t requests = 0;
    std::uint64_t counts_received = 0;
  };
  struct Silence {
    Duration lasted{};
    std::uint64_t per_minute_before = 0;
  };

  /// Call it once a second.
  void look(Totals totals, Instant now);
  std::optional<Silence> found(Instant now) const;

 private:
  Totals seen_;
  std::array<std::uint64_t, 3> minutes_{};  // requests in the last whole minutes
  std::uint64_t requests_before_minute_ = 0;
  Instant minute_ends_{};
  Instant asked_at_{};
  std::uint64_t per_minute_before_ = 0;  // the least of `minutes_` at that time
};

}  // namespace starling
