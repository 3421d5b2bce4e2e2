/// The event queue of the simulator: events in the order of their time.
///
/// Events are small and plain. Their data (a datagram, a load, an action) is in a `Slots` pool and the
/// places are used again, so that a run of millions of events hardly allocates.
#pragma once

#include <cstdint>
#include <deque>
#include <queue>
#include <utility>
#include <vector>

#include "base/time.hpp"

namespace starling::sim {

struct Event {
  enum class Kind : std::uint8_t { tick, deliver, arrival, resolve, resume, action };
  Instant at;
  std::uint64_t sequence = 0;  ///< order of events at the same instant: first pushed, first run
  Kind kind{};
  std::uint32_t node = 0;
  std::uint32_t slot = 0;  ///< index into `Slots`; for deliver, arrival, action
  std::uint64_t life = 0;  ///< for tick, resolve, resume: ignored if the node has stopped since
};

class EventQueue {
 public:
  void push(Event event) {
    event.sequence = next_sequence_++;
    queue_.push(event);
  }
  bool empty() const { return queue_.empty(); }
  Instant next_at() const { return queue_.empty() ? never : queue_.top().at; }
  Event pop() {
    const Event event = queue_.top();
    queue_.pop();
    return event;
  }

 private:
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return a.at != b.at ? a.at > b.at : a.sequence > b.sequence;
    }
  };
  std::priority_queue<Event, std::vector<Event>, Later> queue_;
  std::uint64_t next_sequence_ = 0;
};

/// A pool of reusable places. References stay valid while other places are taken and freed.
template <class T>
class Slots {
 public:
  /// Returns a free place; it still has the content of its last use.
  std::uint32_t take() {
    if (free_.empty()) {
      rows_.emplace_back();
      return static_cast<std::uint32_t>(rows_.size() - 1);
    }
    const std::uint32_t slot = free_.back();
    free_.pop_back();
    return slot;
  }
  void free(std::uint32_t slot) { free_.push_back(slot); }
  T& operator[](std::uint32_t slot) { return rows_[slot]; }

 private:
  std::deque<T> rows_;
  std::vector<std::uint32_t> free_;
};

}  // namespace starling::sim
