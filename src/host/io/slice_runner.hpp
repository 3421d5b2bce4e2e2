/// Runs jobs on the event loop in slices, one job after the other. Requests are answered between the slices.
/// In a flood, the jobs together get one share of the loop.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include "base/loop_share.hpp"
#include "base/slice.hpp"
#include "io/loop.hpp"
#include "io/precise_timer.hpp"

namespace starling {

class SlicedJob {
 public:
  /// Works until the slice is over. Returns true when the job is done.
  virtual bool work(Slice& slice) = 0;
  virtual ~SlicedJob() = default;
};

class SliceRunner final : private PreciseTimer::Listener {
 public:
  static constexpr std::size_t jobs_max = 64;

  /// What the length of a slice is measured by. The pauses between slices always follow the loop's clock.
  struct Clocks {
    SliceClock slice = &Loop::now;
    CpuClock cpu = &Loop::cpu;
  };

  /// `loop` must outlive this.
  explicit SliceRunner(Loop& loop) : SliceRunner(loop, Clocks()) {}
  SliceRunner(Loop& loop, Clocks clocks)
      : loop_(loop), slice_clock_(clocks.slice), share_(clocks.cpu), timer_(loop, *this) {}

  /// For a job that its owner begins at once, and adds only if this slice is not enough. On a saturated loop
  /// the slice is longer, so that a series of small jobs does not wait a turn for each of them.
  Slice first_slice();

  /// The owner cancels a job by destroying it. Returns false if `jobs_max` jobs wait already.
  bool add(std::weak_ptr<SlicedJob> job);

 private:
  void on_timer() override;
  void begin_waiting();

  Loop& loop_;
  std::deque<std::weak_ptr<SlicedJob>> jobs_;
  SliceClock slice_clock_;
  LoopShare share_;
  Duration idle_before_wait_{};  // `Loop::idle` at `begin_waiting`
  PreciseTimer timer_;
};

}  // namespace starling
