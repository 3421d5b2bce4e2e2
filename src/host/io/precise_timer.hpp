/// One timer for a libuv loop with the resolution of the kernel's clock.
///
/// libuv's own timers count whole milliseconds. Urgent counts are sent after half a millisecond
/// (`gossip/flush_rule.hpp`), and over-admission grows with every delay. So this is a timerfd that the loop
/// polls.
#pragma once

#include <uv.h>

#include "base/time.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling {

class PreciseTimer {
 public:
  class Listener {
   public:
    /// This is called in each turn of the loop until `arm` is called again.
    virtual void on_timer() = 0;

   protected:
    ~Listener() = default;
  };

  /// `loop` and `listener` must outlive the timer.
  PreciseTimer(Loop& loop, Listener& listener);
  ~PreciseTimer();
  PreciseTimer(const PreciseTimer&) = delete;
  PreciseTimer& operator=(const PreciseTimer&) = delete;

  /// Fires once at `deadline`, or immediately if that is in the past. Replaces the previous deadline; `never`
  /// disarms the timer.
  void arm(Instant deadline);

 private:
  void on_readable();

  Listener& listener_;
  int descriptor_ = -1;
  Handle<uv_poll_t> poll_;
  Instant armed_ = never;
};

}  // namespace starling
