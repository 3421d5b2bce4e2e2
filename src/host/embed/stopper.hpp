/// Completes the stop of a node that runs on the event loop of another program: waits until the node has left
/// the cluster, and then until libuv has closed all its handles. After that the program can close its loop.
#pragma once

#include <uv.h>

#include <functional>

#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling::embed {

class Stopper {
 public:
  /// Calls `has_left` every `poll_ms`, first in the next loop iteration, until it returns true; by then it
  /// must have closed all handles of the node. Calls `on_closed` when libuv has finished closing them; this
  /// callback may destroy the `Stopper`. Neither is called after the destructor.
  Stopper(Loop& loop, std::function<bool()> has_left, std::function<void()> on_closed);
  ~Stopper();
  Stopper(const Stopper&) = delete;
  Stopper& operator=(const Stopper&) = delete;

  /// True if the program has closed the timer that asks `has_left`, as `uv_walk` with `uv_close` does. Then
  /// `on_closed` is not called any more.
  bool is_cut_off() const { return timer_ != nullptr && is_closing(timer_.get()); }

 private:
  static constexpr std::uint64_t poll_ms = 10;
  /// Leads from the loop to this object, as long as it exists.
  struct Ticket {
    Stopper* owner = nullptr;
  };

  void on_poll();
  void finish();

  Loop& loop_;
  std::function<bool()> has_left_;
  std::function<void()> on_closed_;
  Handle<uv_timer_t> timer_;
  Ticket* ticket_ = nullptr;  // deleted from the loop
};

}  // namespace starling::embed
