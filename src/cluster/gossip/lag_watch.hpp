/// Measures how old the oldest count is that a peer has published and that has not arrived.
///
/// Counts of a peer that is held back keep arriving, only late. So the time since the last arrival says
/// nothing. This remembers when the peer's heartbeats first told of versions that are still missing.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace starling {

class LagWatch {
 public:
  /// `overdue`: for how long the peer's egress limit has held back counts that are not published yet.
  void on_heartbeat(Version published, Duration overdue, Version held, Instant now) {
    // Counts do not become younger by being published.
    const Duration waited = std::exchange(overdue_, overdue);
    // A version above the latest one was false.
    std::erase_if(told_, [&](const Told& told) { return told.version <= held || told.version > published; });
    if (published <= held || told_.size() == told_max) return;
    if (told_.empty() || (published > told_.back().version && now - told_.back().at >= step))
      told_.push_back({.version = published, .at = now - waited});
  }

  Duration behind(Version held, Instant now) const {
    for (const Told& told : told_)
      if (told.version > held) return now - told.at;
    return {};
  }

 private:
  static constexpr Duration step = std::chrono::seconds(1);
  static constexpr std::size_t told_max = 64;
  struct Told {
    Version version;
    Instant at;
  };

  std::vector<Told> told_;  // the oldest first
  Duration overdue_{};      // in the last heartbeat
};

}  // namespace starling
