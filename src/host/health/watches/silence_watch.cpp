#include "health/watches/silence_watch.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void SilenceWatch::look(Totals totals, Instant now) {
  if (now >= minute_ends_) {
    minute_ends_ = now + std::chrono::minutes(1);
    std::rotate(minutes_.begin(), minutes_.begin() + 1, minutes_.end());
    minutes_.back() = totals.requests - std::exchange(requests_before_minute_, totals.requests);
  }
  // Peers send the last counts of a stop a little later.
  const bool are_peers_asked =
      totals.counts_received != seen_.counts_received && now - asked_at_ > silent_after / 2;
  if (totals.requests != seen_.requests) {
    asked_at_ = now;
    per_minute_before_ = std::ranges::min(minutes_);
  } else if (are_peers_asked) {
    per_minute_before_ = 0;
  }
  seen_ = totals;
}

std::optional<SilenceWatch::Silence> SilenceWatch::found(Instant now) const {
  if (per_minute_before_ < busy_per_minute_min || now - asked_at_ < silent_after) return std::nullopt;
  return Silence{.lasted = now - asked_at_, .per_minute_before = per_minute_before_};
}

}  // namespace starling
