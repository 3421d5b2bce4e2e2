#include "io/slice_runner.hpp"

#include <utility>

namespace starling {

bool SliceRunner::add(std::weak_ptr<SlicedJob> job) {
  if (jobs_.size() == jobs_max) return false;
  if (jobs_.empty()) timer_.arm(Loop::now() + Slice::pause);
  jobs_.push_back(std::move(job));
  return true;
}

void SliceRunner::on_timer() {
  if (!jobs_.empty()) {
    const std::shared_ptr<SlicedJob> job = jobs_.front().lock();
    Slice slice(&Loop::now);
    if (job == nullptr || job->work(slice)) jobs_.pop_front();
  }
  timer_.arm(jobs_.empty() ? never : Loop::now() + Slice::pause);
}

}  // namespace starling
