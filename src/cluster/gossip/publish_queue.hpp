/// Holds the counters with hits that this node has not published yet, and decides when to publish them.
///
/// There are three queues:
/// - *Urgent*: the flush rule demands that the hits are sent. The first flush after a pause leaves at once.
///   All counters that become urgent within `flush_coalesce` after a flush share the packets of the next one.
/// - *Lazy*: sent with the next periodic flush, every `sync_interval`. The code calls this flush a *beat*.
///   Its phase is random, so that nodes do not flush at the same time.
/// - *Late*: so far from the limit that the hits change no decision. Each periodic flush takes a few hundred
///   of these, so on a quiet node everything leaves with the next flush. If there are more, a counter waits
///   for up to 16 flushes, and a caller with many requests is published once in that time, not with each
///   flush. No counter waits beyond the end of its window, because peers accept counts only until one window
///   length after that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/random.hpp"
#include "base/row_array.hpp"
#include "base/time.hpp"
#include "gossip/late_list.hpp"
#include "gossip/rough_hits.hpp"

namespace starling {

class PublishQueue {
 public:
  static constexpr std::size_t late_per_beat_min_default = 256;

  struct Options {
    Duration flush_coalesce = std::chrono::microseconds(500);
    Duration sync_interval = std::chrono::milliseconds(500);
    /// Taken by each periodic flush, if there are as many.
    std::size_t late_per_beat_min = late_per_beat_min_default;
    std::size_t counters_max = 0;
  };

  /// A periodic flush takes at most this many counters per loop iteration. Half a second of a flood of new
  /// callers is 50,000 counters, and a request must not wait for all of them. Counters that are added
  /// meanwhile wait for the next flush; otherwise a flood would prolong one flush without end.
  static constexpr std::size_t lazy_per_turn_max = 2048;

  PublishQueue(Options options, Random& random);

  /// Prefetches the memory that `add` will access.
  void prefetch(CounterRow counter) const { items_.prefetch(counter.value); }

  /// `counter` has unpublished hits: publish them now (`urgent`) or with the next periodic flush. `limit` is
  /// the limit that applies to the counter.
  void add(CounterRow counter, Hits limit, bool urgent, Instant now);
  /// The same for hits that change no decision yet: they may wait for the first periodic flush after `until`.
  /// A counter that already waits for the next flush stays there.
  void add_late(CounterRow counter, Hits limit, Instant until, Instant now);

  /// The limit of a counter that waits for a periodic flush; nullopt if it does not wait for one.
  std::optional<Hits> limit_of_waiting(CounterRow counter) const {
    const Item& item = items_[counter.value];
    if (item.queued != Queued::lazy && item.queued != Queued::late) return std::nullopt;
    return hits_of_rough(item.limit);
  }

  /// Remembers `Publisher::Unpublished::may_hold` until the counter is gone.
  void set_may_hold(CounterRow counter, bool may_hold) { items_[counter.value].may_hold = may_hold; }
  /// True if that is set, and the counter waits for the next periodic flush or a later one. Takes any number.
  bool is_held(CounterRow counter) const {
    return counter.value < items_.size() && items_[counter.value].may_hold && limit_of_waiting(counter);
  }

  /// The counter is gone; its row may be reused for another one.
  void forget(CounterRow counter);

  /// Moves what is due at `now` from the queues to the end of `due`. Of a periodic flush it takes at most
  /// `lazy_max` counters; the rest stays due. Returns true if urgent counters were due.
  bool take_due(Instant now, std::vector<CounterRow>& due, std::size_t lazy_max = lazy_per_turn_max);
  /// The same for urgent counters only.
  bool take_urgent(Instant now, std::vector<CounterRow>& due);
  /// Adds those of the latest `count_max` waiting counters that are held and wanted.
  void take_held(std::size_t count_max, const std::function<bool(CounterRow)>& is_wanted,
                 std::vector<CounterRow>& due);
  /// Takes everything.
  void take_all(Instant now, std::vector<CounterRow>& due);

  /// When urgent and lazy counters fall due; `never` if there are none.
  Instant urgent_at() const { return flush_at_; }
  Instant lazy_at() const { return lazy_.empty() && late_.empty() ? never : beat_at_; }
  /// Nothing may be sent before `until`.
  void postpone_urgent(Instant until) { flush_at_ = until; }
  void postpone_lazy(Instant until) {
    overdue_since_ = std::min(overdue_since_, std::exchange(beat_at_, until));
  }
  /// For how long the egress limit has held back counts of a periodic flush that are still here.
  Duration overdue(Instant now) const {
    return empty() || overdue_since_ > now ? Duration{} : now - overdue_since_;
  }

  bool has(CounterRow counter) const { return items_[counter.value].queued != Queued::no; }
  std::size_t size() const { return queued_count_; }
  bool empty() const { return queued_count_ == 0; }
  /// Places in use in all queues, including those of counters that were removed meanwhile.
  std::size_t places_count() const { return urgent_.size() + lazy_.size() + late_.size(); }
  Instant next_deadline() const;

 private:
  enum class Queued : std::uint32_t { no, late, lazy, urgent };
  struct Item {                                 // all zeros: nothing waits
    std::uint32_t limit : rough_hits_bits = 0;  // as encoded by `rough_hits`
    Queued queued : 2 = Queued::no;
    bool in_lazy_list : 1 = false;
    bool in_late_list : 1 = false;
    bool may_hold : 1 = false;
  };
  static_assert(sizeof(Item) == 4);

  void enqueue(Item& item, Queued which, Instant now);
  void take(CounterRow counter, Queued which, std::vector<CounterRow>& due);
  void begin_beat();
  /// Returns true if this was the last part of the flush.
  bool take_lazy(std::size_t count_max, std::vector<CounterRow>& due);
  void next_beat(Instant now);

  Options options_;
  Random& random_;
  RowArray<Item> items_;
  // These lists may name counters that were removed or promoted since; `items_` has the current state.
  std::vector<CounterRow> urgent_;
  std::deque<CounterRow> lazy_;
  std::size_t beat_left_ = 0;  // how many elements at the front of `lazy_` belong to the flush in progress
  LateList late_;
  bool in_beat_ = false;  // a periodic flush is in progress
  std::size_t queued_count_ = 0;
  Instant last_flush_{};
  Instant flush_at_ = never;
  Instant beat_at_{};
  Instant beat_began_at_{};
  Instant overdue_since_ = never;
  Instant first_beat_at_ = never;
};

}  // namespace starling
