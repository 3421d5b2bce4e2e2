#include "io/slice_runner.hpp"

#include <utility>

namespace starling {

Slice SliceRunner::first_slice() {
  Slice slice(slice_clock_);
  if (!jobs_.empty()) return slice;  // the share is theirs

  // The last job may have ended long ago. Its wait counts only if the loop has mostly worked since.
  if (share_.waited() > loop_.idle() - idle_before_wait_) share_.lengthen(slice);
  begin_waiting();
  return slice;
}

bool SliceRunner::add(std::weak_ptr<SlicedJob> job) {
  if (jobs_.size() == jobs_max) return false;
  if (jobs_.empty()) {
    begin_waiting();
    timer_.arm(Loop::now() + Slice::pause);
  }
  jobs_.push_back(std::move(job));
  return true;
}

void SliceRunner::on_timer() {
  Slice slice(slice_clock_);
  share_.lengthen(slice);

  // A job that is done leaves the rest of the slice to the next one.
  while (!jobs_.empty() && !slice.is_over()) {
    const std::shared_ptr<SlicedJob> job = jobs_.front().lock();
    if (job != nullptr && !job->work(slice)) break;
    jobs_.pop_front();
    slice.count(Slice::rows_per_step);  // so that it reads the clock
  }

  begin_waiting();
  timer_.arm(jobs_.empty() ? never : Loop::now() + Slice::pause);
}

void SliceRunner::begin_waiting() {
  share_.begin_waiting();
  idle_before_wait_ = loop_.idle();
}

}  // namespace starling
