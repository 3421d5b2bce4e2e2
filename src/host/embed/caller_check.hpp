/// Notices two mistakes of programs that embed a node: calls from a second thread, and `fork` after the
/// start.
///
/// A node has no locks, so a call from another thread corrupts its tables, and the process ends later with a
/// message that explains nothing. After a fork, parent and child count under one origin: each overwrites the
/// counts of the other, and both enforce the whole limit.
///
/// Both checks are comparisons in memory, because `decide` makes them for every request. `getpid` would be a
/// system call, so a handler of `pthread_atfork` counts the forks.
#pragma once

#include <pthread.h>

#include <atomic>
#include <utility>

namespace starling::embed {

class CallerCheck {
 public:
  /// Belongs to the process and the thread that create it.
  CallerCheck();

  /// The loop runs on this thread.
  void on_loop() {
    thread_ = pthread_self();
    is_settled_ = true;
  }

  /// False: this is not the thread of the node. Until the loop has run, the node may move to another thread
  /// once: programs start it in `main` and then give the loop to a thread.
  bool is_on_thread() {
    if (pthread_equal(thread_, pthread_self()) != 0) return true;
    if (std::exchange(is_settled_, true)) return false;
    thread_ = pthread_self();
    return true;
  }

  /// True: this is a child of the process that created this object.
  bool is_forked() const { return forks.load(std::memory_order_relaxed) != forks_at_start_; }

 private:
  static std::atomic<unsigned> forks;  ///< from the first process with a node down to this one

  pthread_t thread_ = pthread_self();
  bool is_settled_ = false;
  unsigned forks_at_start_ = 0;
};

/// Ends the process with a message that names the mistake.
[[noreturn]] void end_after_call_on_other_thread(const char* function);

}  // namespace starling::embed
