#include "health/watches/rate_history.hpp"

#include <algorithm>

namespace starling {

void RateHistory::offer(const RatePoint& point, bool blocks_deny_all) {
  if (point.uptime_ms / step_ms == points_.back().uptime_ms / step_ms) return;
  if (points_.size() == points_max) points_.pop_front();
  points_.push_back(point);
  service_ = measure(blocks_deny_all && service_ && service_->has_fallen ? service_ : std::nullopt);
}

std::optional<Service> RateHistory::measure(const std::optional<Service>& fallen) const {
  constexpr std::size_t minute = 60'000 / step_ms;
  constexpr double checks_min = 50;  // fewer can halve by chance, so a quiet site is watched for longer
  const auto per_s = [&](std::uint64_t RatePoint::*total, std::size_t from, std::size_t to) {
    return 1000 * static_cast<double>(points_[to].*total - points_[from].*total) /
           static_cast<double>(points_[to].uptime_ms - points_[from].uptime_ms);
  };
  const std::size_t last = points_.size() - 1;
  const auto earlier = [&](std::uint64_t RatePoint::*total) {
    std::vector<double> rates;
    for (std::size_t i = 1; i + minute <= last; ++i)
      if (points_[i].allowed > 0) rates.push_back(per_s(total, i - 1, i));
    std::ranges::sort(rates);
    return rates.size() < minute ? 0 : rates[(rates.size() - 1) / 2];
  };
  const double usual = fallen ? fallen->earlier_per_s : earlier(&RatePoint::allowed);
  if (usual * static_cast<double>(last) * step_ms / 1000 < checks_min) return std::nullopt;
  const std::size_t first =
      last - std::max(minute, static_cast<std::size_t>(1000 * checks_min / usual / step_ms));
  const double allowed = per_s(&RatePoint::allowed, first, last);
  const double new_denials = per_s(&RatePoint::denied, first, last) - earlier(&RatePoint::denied);
  const bool has_fallen = allowed < usual / 2;
  const bool was_lost = fallen && fallen->is_lost;
  const bool has_whole_life = points_.front().uptime_ms == 0;
  return Service{.allowed_per_s = allowed,
                 .earlier_per_s = usual,
                 .recent_ms = points_[last].uptime_ms - points_[first].uptime_ms,
                 .uptime_ms = points_[last].uptime_ms,
                 .earlier = fallen           ? Service::Earlier::before_blocks
                            : has_whole_life ? Service::Earlier::since_start
                                             : Service::Earlier::last_hour,
                 .has_fallen = has_fallen,
                 .is_lost = has_fallen && (was_lost || new_denials > usual / 2)};
}

}  // namespace starling
