/// The state of a node from joining to having left, and how long each step may take. The engine says when a
/// step is complete.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/time.hpp"
#include "engine/view.hpp"

namespace starling {

class Lifecycle {
 public:
  /// As in `EngineOptions`.
  struct Options {
    bool has_neighborhood = false;
    Duration join_timeout{};
    Duration unlisted_timeout{};
    bool is_join_timeout_hard = false;
  };
  /// Longer than the longest pause of a transfer that loses packets.
  static constexpr Duration counts_awaited_for = std::chrono::seconds(5);

  explicit Lifecycle(Options options) : options_(options) {}

  EngineState state() const { return state_; }
  bool waits_for_dns() const { return waits_for_dns_ && state_ == EngineState::joining; }
  /// When the present step ends, complete or not; `never` if it has no end yet.
  Instant deadline() const {
    if (state_ == EngineState::joining) return std::max(join_deadline_, counts_deadline_);
    return state_ == EngineState::leaving ? leave_deadline_ : never;
  }

  void begin_join(Instant now) {
    waits_for_dns_ = options_.has_neighborhood && options_.unlisted_timeout > options_.join_timeout;
    join_deadline_ = now + (waits_for_dns_ ? options_.unlisted_timeout : options_.join_timeout);
  }
  /// A peer is live, or DNS lists this node. The usual `join_timeout` begins.
  void on_found(Instant now) {
    waits_for_dns_ = false;
    join_deadline_ = now + options_.join_timeout;
  }
  /// The join goes on while counts are missing and keep arriving. `steps_count` grows when some do.
  void follow_counts(bool are_missing, std::uint64_t steps_count, Instant now) {
    const bool have_come = std::exchange(steps_count_, steps_count) != steps_count;
    if (!are_missing || options_.is_join_timeout_hard)
      counts_deadline_ = {};
    else if (have_come)
      counts_deadline_ = now + counts_awaited_for;
  }
  void on_ready() { state_ = EngineState::ready; }
  /// False if it has begun before.
  bool begin_leave() {
    if (state_ == EngineState::leaving || state_ == EngineState::left) return false;
    state_ = EngineState::leaving;
    return true;
  }
  void finish_leave(Instant deadline) { leave_deadline_ = deadline; }
  void on_left() { state_ = EngineState::left; }

 private:
  Options options_;
  EngineState state_ = EngineState::joining;
  bool waits_for_dns_ = false;
  Instant join_deadline_{};
  Instant counts_deadline_{};
  std::uint64_t steps_count_ = 0;
  Instant leave_deadline_ = never;
};

}  // namespace starling
