/// Counts how often something happened in the last ten minutes. The counts are kept per minute, so the result
/// covers the last nine to ten minutes.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/time.hpp"

namespace starling {

class RecentCount {
 public:
  static constexpr std::size_t minutes_count = 10;

  void add(std::uint64_t count, Instant now) {
    const std::int64_t minute = minute_of(now);
    const std::size_t bucket = static_cast<std::uint64_t>(minute) % minutes_count;
    if (std::exchange(minutes_[bucket], minute) != minute) counts_[bucket] = 0;
    counts_[bucket] += count;
    last_ = now;
  }

  /// Time since it last happened.
  Duration quiet_for(Instant now) const { return now - last_; }

  std::uint64_t at(Instant now) const {
    const std::int64_t minute = minute_of(now);
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < minutes_count; ++i)
      if (minute - minutes_[i] < static_cast<std::int64_t>(minutes_count)) sum += counts_[i];
    return sum;
  }

 private:
  static std::int64_t minute_of(Instant now) {
    return std::chrono::floor<std::chrono::minutes>(now.time_since_epoch()).count();
  }

  std::array<std::uint64_t, minutes_count> counts_{};  // index: minute modulo `minutes_count`
  std::array<std::int64_t, minutes_count> minutes_{};  // the minute that each count belongs to
  Instant last_{};
};

}  // namespace starling
