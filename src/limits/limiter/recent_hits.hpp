/// When this node has published its last hits of a counter: a few steps, in one cache line.
///
/// With more publications than steps, two neighbors become one, at the later time. So a hit may seem younger
/// than it is, but never older.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace starling {

/// All zeros: nothing is published.
class RecentHits {
 public:
  /// `total`: all hits that are published now. Steps older than `kept_for` are dropped.
  void on_published(Hits total, Instant now, Duration kept_for) {
    const float passed_s = seconds(now - latest_at_);
    for (Step& step : steps_)
      step = step.age_s + passed_s < seconds(kept_for) ? Step{step.hits, step.age_s + passed_s} : Step{};
    // The step whose hits are moved by the least time makes room.
    Step next{.hits = static_cast<float>(saturating_sub(total, total_)), .age_s = 0};
    const auto newer = [&](std::size_t i) -> Step& { return i == 0 ? next : steps_[i - 1]; };
    const auto error = [&](std::size_t i) { return steps_[i].hits * (steps_[i].age_s - newer(i).age_s); };
    std::size_t least = 0;
    for (std::size_t i = 1; i < steps_.size(); ++i)
      if (error(i) < error(least)) least = i;
    newer(least).hits += steps_[least].hits;
    for (std::size_t i = least + 1; i-- > 0;) steps_[i] = newer(i);
    total_ = total;
    latest_at_ = now;
  }

  /// How many of `own` hits were not published yet at `then`.
  double since(Instant then, Hits own) const {
    auto hits = static_cast<double>(saturating_sub(own, total_));
    const float age_s = seconds(latest_at_ - then);
    for (const Step& step : steps_)
      if (step.age_s < age_s) hits += step.hits;
    return hits;
  }

  bool is_followed() const { return latest_at_ != Instant{}; }
  /// Begins with hits that were published long ago.
  void follow(Hits published) {
    total_ = published;
    latest_at_ = Instant{Duration{1}};
  }

 private:
  struct Step {
    float hits = 0;
    float age_s = 0;  ///< at `latest_at_`
  };
  static float seconds(Duration time) { return std::chrono::duration<float>(time).count(); }

  Hits total_ = 0;
  Instant latest_at_{};
  std::array<Step, 6> steps_{};  // the newest first
};

}  // namespace starling
