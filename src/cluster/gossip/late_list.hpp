/// Holds counters whose publication may wait for several periodic flushes (*beats*), sorted by the flush that
/// must take them at the latest.
///
/// This is a ring of lists, one for each of the next flushes. A flush takes its own list. If that is short,
/// it also takes counters from the following lists, so that nothing waits while there is capacity.
///
/// With thousands of callers far from their limits, this saves most of the bytes. More than 16 flushes would
/// take a cluster too long to agree after a fault. A killed node loses these hits: for each caller, less than
/// a sixteenth of its share of what remains.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/ids.hpp"

namespace starling {

class LateList {
 public:
  static constexpr std::uint32_t beats_max = 16;

  /// `beats`: the counter is taken by this flush from now at the latest; 1 is the next flush. Values above
  /// `beats_max` count as `beats_max`.
  void add(CounterRow counter, std::uint32_t beats) {
    list_in(std::clamp<std::uint32_t>(beats, 1, beats_max)).push_back(counter);
    ++waiting_count_;
  }

  /// Starts the next flush: its list becomes due. If that has fewer than `count_min` counters, counters of
  /// the following lists become due too, the earliest list first.
  void begin_beat(std::size_t count_min) {
    ++beat_;
    std::size_t count = list_in(0).size();
    make_due(list_in(0), count);
    for (std::uint32_t beats = 1; beats < beats_max && count < count_min; ++beats) {
      const std::size_t more = std::min(count_min - count, list_in(beats).size());
      make_due(list_in(beats), more);
      count += more;
    }
  }
  void make_all_due() {
    for (std::uint32_t beats = 0; beats <= beats_max; ++beats)
      make_due(list_in(beats), list_in(beats).size());
  }

  bool has_due() const { return taken_ < due_.size(); }
  CounterRow take_due() {
    STARLING_CHECK(has_due());
    const CounterRow counter = due_[taken_++];
    if (has_due()) return counter;
    due_.clear();
    if (due_.capacity() > kept_places_max) due_.shrink_to_fit();
    taken_ = 0;
    return counter;
  }

  std::size_t size() const { return waiting_count_ + due_.size() - taken_; }
  bool empty() const { return size() == 0; }

 private:
  /// Capacity that an empty list may keep. The rest is freed, so that a burst does not hold memory.
  static constexpr std::size_t kept_places_max = 1024;

  std::vector<CounterRow>& list_in(std::uint32_t beats) { return lists_[(beat_ + beats) % lists_.size()]; }
  void make_due(std::vector<CounterRow>& list, std::size_t count) {
    waiting_count_ -= count;
    if (!has_due() && count == list.size()) return std::swap(due_, list);
    const auto end = list.begin() + static_cast<std::ptrdiff_t>(count);
    due_.insert(due_.end(), list.begin(), end);
    list.erase(list.begin(), end);
    if (list.empty() && list.capacity() > kept_places_max) list.shrink_to_fit();
  }

  std::array<std::vector<CounterRow>, beats_max + 1> lists_;
  std::uint64_t beat_ = 0;
  std::size_t waiting_count_ = 0;
  std::vector<CounterRow> due_;
  std::size_t taken_ = 0;  // number of elements at the front of `due_` that were taken
};

}  // namespace starling
