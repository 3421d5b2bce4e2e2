/// Runs work that nobody waits for in a thread of libuv's pool.
#pragma once

#include <functional>
#include <memory>

#include "io/loop.hpp"

namespace starling {

/// `work` must own all its data. The loop does not end before it.
void run_in_background(Loop& loop, std::function<void()> work);

/// Work in a thread, one at a time, whose result is taken over on the loop unless this object is gone by
/// then.
class BackgroundJob {
 public:
  using Sequel = std::function<void()>;

  explicit BackgroundJob(Loop& loop) : loop_(loop) {}
  BackgroundJob(const BackgroundJob&) = delete;
  BackgroundJob& operator=(const BackgroundJob&) = delete;

  bool is_running() const { return *is_running_; }
  /// `work` must own what it uses. It returns what is left for the loop.
  void start(std::function<Sequel()> work);

 private:
  Loop& loop_;
  std::shared_ptr<bool> is_running_ = std::make_shared<bool>(false);
};

}  // namespace starling
