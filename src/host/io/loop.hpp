/// The libuv event loop of a node, and the clocks that the node reads.
///
/// The loop belongs to the node or to the program that embeds it. The loop of an embedding program is only
/// used: the node never runs, stops or closes it, and does not check it for handles that are still open.
#pragma once

#include <uv.h>

#include "base/time.hpp"

namespace starling {

class Loop {
 public:
  /// Creates a loop.
  Loop();
  /// Uses the loop of the caller, which must outlive this object.
  explicit Loop(uv_loop_t& callers) : loop_(&callers) {}
  /// If this object created the loop: runs it until all closing handles are closed, then checks that no
  /// handle is left.
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  uv_loop_t* get() { return loop_; }

  /// Runs until `stop`, or until no active handle or request is left.
  void run();
  void stop();
  /// Runs until no handle or request is left. False if work in a thread has not ended within `patience`:
  /// the destructor would wait for it.
  bool finish(Duration patience);

  /// Total time in which the loop waited for events. Zero if the loop does not measure it (a caller's loop).
  Duration idle() const { return Duration(static_cast<std::int64_t>(uv_metrics_idle_time(loop_))); }
  bool counts_idle_time() const { return loop_ == &own_; }

  static Instant now();
  static WallTime wall();
  /// CPU time of the calling thread.
  static Duration cpu();
  /// Total time in which the machine was suspended. `now` leaves it out.
  static Duration suspended();

 private:
  uv_loop_t own_{};
  uv_loop_t* const loop_ = &own_;
};

}  // namespace starling
