/// Keeps the node's decisions of the last hour, for the status page and to notice *lost service*.
///
/// An attack adds denials, but an outage takes allowed checks away. So service is lost if these have fallen
/// below half of their earlier rate, and denials have risen by as much. Earlier rates are medians, because an
/// attack begins with a burst that is allowed. So a loss is reported until it fills half of the history.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace starling {

/// Totals since the start.
struct RatePoint {
  std::int64_t uptime_ms = 0;
  std::uint64_t allowed = 0;
  std::uint64_t denied = 0;
  std::uint64_t learned = 0;
  std::uint64_t reloads = 0;
};

struct Service {
  double allowed_per_s = 0;
  double earlier_per_s = 0;
  bool is_lost = false;
};

class RateHistory {
 public:
  static constexpr std::int64_t step_ms = 20'000;
  static constexpr std::size_t points_max = 3'600'000 / step_ms + 1;

  /// While blocks deny all callers, a loss goes on, because nothing ends it by itself.
  void offer(const RatePoint& point, bool blocks_deny_all);
  /// Empty until there are two minutes of traffic.
  std::optional<Service> service() const { return service_; }
  std::vector<RatePoint> points() const { return {points_.begin(), points_.end()}; }

 private:
  std::optional<Service> measure(std::optional<double> lost_per_s) const;

  std::optional<Service> service_;
  std::deque<RatePoint> points_{RatePoint{}};
};

}  // namespace starling
