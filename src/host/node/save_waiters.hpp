/// The answers to changes that wait until the disk has them.
///
/// A pass of the saver writes what has changed before it began. So an answer waits for the next pass, and all
/// answers that arrive during one pass share the next write.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <string_view>
#include <utility>

#include "base/time.hpp"

namespace starling {

class SaveWaiters {
 public:
  /// Gets why the change is not on the disk; empty if it is. It is called once.
  using OnSaved = std::function<void(std::string_view)>;

  /// Commands wait 5 s for an answer.
  static constexpr Duration timeout = std::chrono::seconds(3);
  static constexpr std::string_view write_is_late = "its file is still being written";

  void add(OnSaved on_saved, Instant now) { waiters_.push_back({now, std::move(on_saved)}); }
  bool empty() const { return waiters_.empty(); }

  void on_pass_begun() { in_pass_count_ = waiters_.size(); }
  void on_pass_saved();
  void on_failure(std::string_view error);
  /// Answers those who have waited for `timeout`.
  void on_tick(Instant now);

 private:
  struct Waiter {
    Instant since;
    OnSaved on_saved;
  };

  void answer_oldest(std::string_view error);

  std::deque<Waiter> waiters_;     // the oldest first
  std::size_t in_pass_count_ = 0;  // the running pass has the changes of so many of them
};

}  // namespace starling
