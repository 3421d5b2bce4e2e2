#include "gossip/publish_queue.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace starling {

PublishQueue::PublishQueue(Options options, Random& random)
    : options_(options), random_(random), items_(options.counters_max) {
  STARLING_CHECK(options_.sync_interval > Duration::zero());
}

void PublishQueue::next_beat(Instant now) {
  const Duration interval = options_.sync_interval;
  if (first_beat_at_ == never) {
    const std::uint64_t phase_ns = random_.below(static_cast<std::uint64_t>(interval.count()));
    beat_at_ = first_beat_at_ = now + Duration(static_cast<std::int64_t>(phase_ns));
  }
  // A postponed flush must not move the following ones, or the delays would add up for late counters.
  if (beat_at_ <= now) beat_at_ = now + interval - (now - first_beat_at_) % interval;
}

void PublishQueue::enqueue(Item& item, Queued which, Instant now) {
  if (item.queued == Queued::no) {
    if (queued_count_ == 0) {
      next_beat(now);
      in_beat_ = false;
      overdue_since_ = never;
    }
    ++queued_count_;
  }
  item.queued = which;
}

void PublishQueue::add(CounterRow counter, Hits limit, bool urgent, Instant now) {
  Item& item = items_[counter.value];
  item.limit = rough_hits(limit) & rough_hits_mask;
  if (urgent && item.queued != Queued::urgent) {
    enqueue(item, Queued::urgent, now);
    urgent_.push_back(counter);
    flush_at_ = std::min(flush_at_, std::max(now, last_flush_ + options_.flush_coalesce));
  } else if (item.queued == Queued::no || item.queued == Queued::late) {
    enqueue(item, Queued::lazy, now);
    if (!item.in_lazy_list) lazy_.push_back(counter);
    item.in_lazy_list = true;
  }
}

void PublishQueue::add_late(CounterRow counter, Hits limit, Instant until, Instant now) {
  Item& item = items_[counter.value];
  item.limit = rough_hits(limit) & rough_hits_mask;
  if (item.queued != Queued::no) return;
  enqueue(item, Queued::late, now);
  if (item.in_late_list) return;
  item.in_late_list = true;
  const Duration wait =
      std::clamp(until - beat_at_, Duration::zero(), LateList::beats_max * options_.sync_interval);
  const auto whole_beats = (wait + options_.sync_interval - Duration(1)) / options_.sync_interval;
  late_.add(counter, 1 + static_cast<std::uint32_t>(whole_beats));
}

void PublishQueue::forget(CounterRow counter) {
  if (counter.value >= items_.size()) return;
  Item& item = items_[counter.value];
  if (item.queued != Queued::no) --queued_count_;
  // Its places in the lists stay, for the next counter in this row. Otherwise, while nothing may be sent,
  // rows that are reused in each window would take a new place each time.
  item = Item{.in_lazy_list = item.in_lazy_list, .in_late_list = item.in_late_list};
}

void PublishQueue::take(CounterRow counter, Queued which, std::vector<CounterRow>& due) {
  Item& item = items_[counter.value];
  if (which == Queued::lazy) item.in_lazy_list = false;
  if (which == Queued::late) item.in_late_list = false;
  if (item.queued != which) return;
  item.queued = Queued::no;
  --queued_count_;
  due.push_back(counter);
}

void PublishQueue::begin_beat() {
  if (in_beat_) return;
  in_beat_ = true;
  beat_left_ = lazy_.size();
  late_.begin_beat(options_.late_per_beat_min);
}

bool PublishQueue::take_lazy(std::size_t count_max, std::vector<CounterRow>& due) {
  begin_beat();
  std::size_t left = count_max;
  for (; left > 0 && beat_left_ > 0; --left, --beat_left_) {
    take(lazy_.front(), Queued::lazy, due);
    lazy_.pop_front();
  }
  for (; left > 0 && late_.has_due(); --left) take(late_.take_due(), Queued::late, due);
  if (beat_left_ > 0 || late_.has_due()) return false;
  in_beat_ = false;
  return true;
}

bool PublishQueue::take_urgent(Instant now, std::vector<CounterRow>& due) {
  if (flush_at_ > now) return false;
  for (const CounterRow counter : urgent_) take(counter, Queued::urgent, due);
  urgent_.clear();
  last_flush_ = now;
  flush_at_ = never;
  return true;
}

void PublishQueue::take_held(std::size_t count_max, const std::function<bool(CounterRow)>& is_wanted,
                             std::vector<CounterRow>& due) {
  for (std::size_t back = 1; back <= std::min(lazy_.size(), count_max); ++back) {
    const CounterRow counter = lazy_[lazy_.size() - back];
    if (!is_held(counter) || !is_wanted(counter)) continue;
    items_[counter.value].queued = Queued::no;  // its place in the list stays, as for an urgent one
    --queued_count_;
    due.push_back(counter);
  }
}

bool PublishQueue::take_due(Instant now, std::vector<CounterRow>& due, std::size_t lazy_max) {
  const bool urgent = take_urgent(now, due);
  if (empty() || beat_at_ > now) return urgent;
  if (!in_beat_) beat_began_at_ = now;
  if (!take_lazy(lazy_max, due)) return urgent;
  if (overdue_since_ != never) {
    // The next flush may be overdue already. Its counts have waited for this one, or for 16 if they are late.
    const Duration waited = (now - beat_began_at_) * (late_.empty() ? 1 : LateList::beats_max);
    overdue_since_ = std::max(overdue_since_, now - waited) + options_.sync_interval;
    if (overdue_since_ < now) return urgent;
    overdue_since_ = never;
  }
  next_beat(now);
  return urgent;
}

void PublishQueue::take_all(Instant now, std::vector<CounterRow>& due) {
  for (const CounterRow counter : urgent_) take(counter, Queued::urgent, due);
  urgent_.clear();
  begin_beat();
  beat_left_ = lazy_.size();
  late_.make_all_due();
  take_lazy(lazy_.size() + late_.size(), due);
  last_flush_ = now;
  flush_at_ = never;
}

Instant PublishQueue::next_deadline() const {
  return empty() ? never : std::min(flush_at_, beat_at_);
}

}  // namespace starling
