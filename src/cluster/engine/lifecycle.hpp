/// The state of a node from joining to having left, and how long each step may take. The engine says when a
/// step is complete.
#pragma once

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
  };

  explicit Lifecycle(Options options) : options_(options) {}

  EngineState state() const { return state_; }
  bool waits_for_dns() const { return waits_for_dns_ && state_ == EngineState::joining; }
  /// When the present step ends, complete or not; `never` if it has no end yet.
  Instant deadline() const {
    if (state_ == EngineState::joining) return join_deadline_;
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
  Instant leave_deadline_ = never;
};

}  // namespace starling
