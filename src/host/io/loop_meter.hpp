/// Measures how long each iteration of the event loop is busy: from waking up until it waits for events
/// again. All requests that arrive meanwhile wait that long.
///
/// libuv runs most callbacks inside its poll phase, so measuring the time around the poll is not enough.
/// Instead, the busy time is the time between two polls minus the time that libuv reports as idle
/// (uv_metrics_idle_time). This costs two clock reads per iteration, and one extra non-blocking poll before
/// each poll that blocks; a busy loop does not block, so it does not pay for that.
///
/// Only for a loop that the node created: the loop of an embedding program must not be reconfigured.
#pragma once

#include <uv.h>

#include "base/duration_histogram.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling {

class LoopMeter {
 public:
  /// Create it before the loop runs for the first time. The time of prepare callbacks that are registered
  /// later counts for the iteration that they end. `loop` must outlive this object.
  explicit LoopMeter(Loop& loop);
  LoopMeter(const LoopMeter&) = delete;
  LoopMeter& operator=(const LoopMeter&) = delete;

  /// Busy time of the iterations that have ended.
  const DurationHistogram& busy() const { return busy_; }

 private:
  void on_turn();

  Loop& loop_;
  Handle<uv_prepare_t> turns_;
  DurationHistogram busy_;
  Instant ended_at_{};  // end of the last iteration
  Duration slept_{};    // total idle time of the loop at `ended_at_`
};

}  // namespace starling
