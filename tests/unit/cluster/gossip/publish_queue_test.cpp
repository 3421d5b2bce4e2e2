#include "gossip/publish_queue.hpp"

#include <doctest/doctest.h>

#include <algorithm>

#include "gossip/flush_rule.hpp"

namespace starling {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant far_off{std::chrono::hours(1)};

struct QueueFixture {
  Random random{1};
  PublishQueue queue{PublishQueue::Options{.counters_max = 10}, random};
  Instant now{seconds(10)};
  std::vector<CounterRow> due;

  std::size_t taken(Instant at) {
    due.clear();
    queue.take_due(at, due);
    return due.size();
  }
};

}  // namespace

TEST_SUITE("gossip.flush_rule") {
  TEST_CASE(
      "a node keeps back its share of half of what remains, and alone as with others at least one hit") {
    const auto least_told_at_once = [](Hits remaining, std::uint32_t nodes) {
      Hits unpublished = 0;
      while (urgency(unpublished, remaining, nodes) != Urgency::now) ++unpublished;
      return unpublished;
    };
    CHECK(least_told_at_once(1000, 10) == 50);
    CHECK(least_told_at_once(1000, 1) == 500);
    CHECK(least_told_at_once(20, 10) == 1);
    CHECK(least_told_at_once(0, 10) == 1);
    CHECK(least_told_at_once(5, 0) == 2);
    for (std::uint32_t nodes = 1; nodes <= 300; nodes += 7)
      for (Hits remaining = 1; remaining < 100'000; remaining = remaining * 3 / 2 + 1)
        CHECK(least_told_at_once(remaining, nodes) == std::max<Hits>(1, remaining / (2 * nodes)));
  }

  TEST_CASE("an eighth of that begins to matter, and where it is little every hit does") {
    CHECK(urgency(49, 1000, 10) == Urgency::soon);
    CHECK(urgency(6, 1000, 10) == Urgency::soon);
    CHECK(urgency(5, 1000, 10) == Urgency::late);
    CHECK(urgency(1, 300, 10) == Urgency::soon);
    CHECK(urgency(0, 0, 10) == Urgency::soon);
  }

  TEST_CASE("no number is too large") {
    CHECK(urgency(0, hits_max, 0xFFFF'FFFF) == Urgency::late);
    CHECK(urgency(hits_max, hits_max, 0xFFFF'FFFF) == Urgency::now);
    CHECK(urgency(hits_max, 0, 1) == Urgency::now);
  }
}

TEST_SUITE("gossip.rough_hits") {
  TEST_CASE("exact up to four million, and never more than it was") {
    for (const Hits hits : {Hits{0}, Hits{1}, Hits{1000}, Hits{4'194'303}})
      CHECK(hits_of_rough(rough_hits(hits)) == hits);
    for (Hits hits = 4'194'304; hits < hits_max / 3; hits = 3 * hits + 1) {
      const Hits rough = hits_of_rough(rough_hits(hits));
      CHECK(rough <= hits);
      CHECK(hits - rough <= hits / 2'000'000);
      CHECK(rough_hits(hits) <= rough_hits_mask);
    }
    CHECK(hits_of_rough(rough_hits(hits_max)) > hits_max - hits_max / 2'000'000);
  }
}

TEST_SUITE("gossip.publish_queue") {
  TEST_CASE_FIXTURE(QueueFixture, "a postponed flush does not delay the following ones") {
    queue.add(CounterRow{0}, 100, false, now);
    const Instant planned = queue.lazy_at();
    now = planned + milliseconds(50);
    queue.postpone_lazy(now);
    CHECK(taken(now) == 1);
    queue.add(CounterRow{0}, 100, false, now);
    CHECK(queue.lazy_at() == planned + milliseconds(500));
  }

  TEST_CASE("the first urgent one goes at once, the next ones share a flush half a millisecond later") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, true, f.now);
    CHECK(f.queue.next_deadline() == f.now);
    CHECK(f.taken(f.now) == 1);
    f.queue.add(CounterRow{1}, 100, true, f.now + microseconds(10));
    f.queue.add(CounterRow{2}, 100, true, f.now + microseconds(20));
    CHECK(f.queue.next_deadline() == f.now + microseconds(500));
    CHECK(f.taken(f.now + microseconds(499)) == 0);
    CHECK(f.taken(f.now + microseconds(500)) == 2);
    CHECK(f.queue.empty());
  }

  TEST_CASE("what is urgent can be taken alone: the beat keeps what is its own, however late it is") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, false, f.now);
    f.queue.add(CounterRow{2}, 100, true, f.now);
    const Instant late = f.now + seconds(2);
    CHECK(f.queue.take_urgent(late, f.due));
    CHECK(f.due == std::vector{CounterRow{2}});
    CHECK_FALSE(f.queue.take_urgent(late, f.due));
    CHECK(f.queue.next_deadline() < late);
    CHECK(f.taken(late) == 1);
    CHECK(f.queue.empty());
  }

  TEST_CASE("the others wait for the beat, at most one interval") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, false, f.now);
    const Instant beat = f.queue.next_deadline();
    CHECK(beat > f.now);
    CHECK(beat <= f.now + milliseconds(500));
    CHECK(f.taken(beat - microseconds(1)) == 0);
    CHECK(f.taken(beat) == 1);
    CHECK(f.queue.next_deadline() == never);
  }

  TEST_CASE("a waiting one that becomes urgent goes with the flush, once") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, false, f.now);
    CHECK(f.queue.limit_of_waiting(CounterRow{1}) == 100);
    f.queue.add(CounterRow{1}, 100, true, f.now);
    CHECK_FALSE(f.queue.limit_of_waiting(CounterRow{1}).has_value());
    CHECK(f.taken(f.now) == 1);
    CHECK(f.taken(f.now + seconds(1)) == 0);
  }

  TEST_CASE("a forgotten counter is never published, and its row can be another's") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, true, f.now);
    f.queue.forget(CounterRow{1});
    CHECK(f.queue.empty());
    f.queue.add(CounterRow{1}, 100, true, f.now);
    CHECK(f.taken(f.now) == 1);
  }

  TEST_CASE("late ones go with the next beat while they are few, of many each within 16 beats") {
    constexpr std::uint32_t count = (LateList::beats_max + 2) * PublishQueue::late_per_beat_min_default;
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count}, random};
    const Instant start{seconds(10)};
    std::vector<CounterRow> taken;
    queue.add_late(CounterRow{1}, 100, far_off, start);
    queue.take_due(queue.next_deadline(), taken);
    CHECK(taken.size() == 1);
    CHECK(queue.next_deadline() == never);

    for (std::uint32_t i = 0; i < count; ++i) queue.add_late(CounterRow{i}, 100, far_off, start + seconds(1));
    taken.clear();
    for (std::uint32_t beat = 1; beat <= LateList::beats_max; ++beat) {
      const Instant due = queue.next_deadline();
      CHECK(due <= start + seconds(1) + beat * milliseconds(500));
      while (queue.next_deadline() <= due) queue.take_due(due, taken);
      if (beat < LateList::beats_max) CHECK(taken.size() == beat * PublishQueue::late_per_beat_min_default);
      queue.add_late(CounterRow{count - 1}, 100, far_off,
                     due);  // waits already: no other place, no other age
    }
    CHECK(taken.size() == count);
    CHECK(queue.places_count() == 1);
    for (std::uint32_t i = 0; i < count; ++i) CHECK(taken[i] == CounterRow{i});
  }

  TEST_CASE("late ones wait for the first beat after the end of their window, and no longer") {
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.late_per_beat_min = 0, .counters_max = 10}, random};
    const Instant now{seconds(10)};
    queue.add(CounterRow{0}, 100, false, now);
    const Instant beat = queue.next_deadline();
    queue.add_late(CounterRow{1}, 100, now - seconds(1), now);
    queue.add_late(CounterRow{2}, 100, beat, now);
    queue.add_late(CounterRow{3}, 100, beat + milliseconds(1), now);
    queue.add_late(CounterRow{4}, 100, beat + milliseconds(500), now);
    queue.add_late(CounterRow{5}, 100, beat + milliseconds(501), now);
    std::vector<CounterRow> taken;
    queue.take_due(beat, taken);
    CHECK(taken == std::vector{CounterRow{0}, CounterRow{1}, CounterRow{2}});
    taken.clear();
    queue.take_due(beat + milliseconds(500), taken);
    CHECK(taken == std::vector{CounterRow{3}, CounterRow{4}});
    taken.clear();
    queue.take_due(beat + milliseconds(1000), taken);
    CHECK(taken == std::vector{CounterRow{5}});
  }

  TEST_CASE("a late one that begins to matter goes with the next beat, or at once, and only once") {
    constexpr std::uint32_t count = 2 * PublishQueue::late_per_beat_min_default;
    constexpr CounterRow soon{count - 1};
    constexpr CounterRow urgent{count - 2};
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count}, random};
    const Instant now{seconds(10)};
    for (std::uint32_t i = 0; i < count; ++i) queue.add_late(CounterRow{i}, 100, far_off, now);
    CHECK(queue.limit_of_waiting(soon) == 100);
    queue.add(soon, 100, false, now);
    queue.add_late(soon, 100, far_off, now);
    queue.add(urgent, 100, true, now);
    std::vector<CounterRow> taken;
    CHECK(queue.take_due(now, taken));
    CHECK(taken == std::vector{urgent});
    taken.clear();
    const Instant beat = queue.next_deadline();
    while (queue.next_deadline() <= beat) queue.take_due(beat, taken);
    CHECK(taken.size() == PublishQueue::late_per_beat_min_default + 1);
    CHECK(taken[0] == soon);
    while (!queue.empty()) queue.take_due(queue.next_deadline(), taken);
    CHECK(taken.size() == count - 1);
  }

  TEST_CASE("a forgotten late one is not published, and its place serves whoever gets the row") {
    QueueFixture f;
    for (int life = 0; life < 100; ++life) {
      f.queue.add_late(CounterRow{1}, 100, far_off, f.now);
      if (life != 99) f.queue.forget(CounterRow{1});
    }
    CHECK(f.queue.places_count() == 1);
    CHECK(f.taken(f.queue.next_deadline()) == 1);
    CHECK(f.queue.places_count() == 0);
  }

  TEST_CASE("everything can be taken at once") {
    QueueFixture f;
    f.queue.add(CounterRow{1}, 100, true, f.now);
    f.queue.add(CounterRow{2}, 100, false, f.now);
    f.queue.add_late(CounterRow{3}, 100, far_off, f.now);
    f.queue.take_all(f.now, f.due);
    CHECK(f.due.size() == 3);
    CHECK(f.queue.empty());
  }

  TEST_CASE(
      "a beat of very many is taken in parts, each counter once, and the next beat waits for the last") {
    constexpr std::uint32_t count = 3 * PublishQueue::lazy_per_turn_max - 1;
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count}, random};
    const Instant now{seconds(10)};
    for (std::uint32_t i = 0; i < count; ++i) queue.add(CounterRow{i}, 100, false, now);
    const Instant beat = queue.next_deadline();
    std::vector<CounterRow> taken;
    for (std::size_t part = 1; part <= 3; ++part) {
      CHECK(queue.next_deadline() <= beat);
      queue.take_due(beat, taken);
      CHECK(taken.size() == std::min<std::size_t>(part * PublishQueue::lazy_per_turn_max, count));
    }
    CHECK(queue.empty());
    CHECK(queue.places_count() == 0);
    CHECK(queue.next_deadline() == never);
    queue.add(CounterRow{7}, 100, false, beat);
    CHECK(queue.next_deadline() > beat);
    for (std::uint32_t i = 0; i < count; ++i) CHECK(taken[i] == CounterRow{i});
  }

  TEST_CASE("a row that changes hands again and again before the beat takes one place") {
    QueueFixture f;
    for (int life = 0; life < 100; ++life) {
      f.queue.add(CounterRow{1}, 100, false, f.now);
      if (life != 99) f.queue.forget(CounterRow{1});
    }
    CHECK(f.queue.places_count() == 1);
    CHECK(f.taken(f.queue.next_deadline()) == 1);
    f.queue.add(CounterRow{1}, 100, false, f.now + seconds(5));
    CHECK(f.taken(f.queue.next_deadline()) == 1);
  }

  TEST_CASE("what comes while a beat is being taken waits for the next, and what is gone is not taken") {
    constexpr std::uint32_t count = PublishQueue::lazy_per_turn_max + 10;
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count}, random};
    const Instant now{seconds(10)};
    for (std::uint32_t i = 0; i < count; ++i) queue.add(CounterRow{i}, 100, false, now);
    const Instant beat = queue.next_deadline();
    std::vector<CounterRow> taken;
    queue.take_due(beat, taken);
    queue.add(CounterRow{0}, 100, false, beat);
    queue.forget(CounterRow{count - 1});
    queue.take_due(beat, taken);
    CHECK(taken.size() == count - 1);
    CHECK(queue.places_count() == 1);
    CHECK(queue.next_deadline() == beat + milliseconds(500));
    queue.take_due(beat + milliseconds(500), taken);
    CHECK(taken.size() == count);
    CHECK(taken.back() == CounterRow{0});
    CHECK(queue.empty());
    CHECK(queue.places_count() == 0);
  }

  TEST_CASE("a beat ends in a flood that brings as much as each part takes, and keeps no places") {
    constexpr std::uint32_t count = 2 * PublishQueue::lazy_per_turn_max;
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count}, random};
    Instant now{seconds(10)};
    for (std::uint32_t i = 0; i < count; ++i) queue.add(CounterRow{i}, 100, false, now);
    std::size_t beats = 0;
    for (std::uint32_t turn = 0; turn < 100; ++turn) {
      std::vector<CounterRow> taken;
      const Instant due = queue.next_deadline();
      beats += due > now ? 1 : 0;
      now = std::max(now, due);
      queue.take_due(now, taken);
      CHECK(taken.size() == PublishQueue::lazy_per_turn_max);
      for (const CounterRow component : taken) queue.add(component, 100, false, now);
      CHECK(queue.places_count() == count);
    }
    CHECK(beats == 50);
  }

  TEST_CASE("a beat of which the rest became urgent does not put the next one off") {
    constexpr std::uint32_t count = PublishQueue::lazy_per_turn_max + 10;
    Random random{1};
    PublishQueue queue{PublishQueue::Options{.counters_max = count + 1}, random};
    const Instant now{seconds(10)};
    for (std::uint32_t i = 0; i < count; ++i) queue.add(CounterRow{i}, 100, false, now);
    const Instant beat = queue.next_deadline();
    std::vector<CounterRow> taken;
    queue.take_due(beat, taken);
    for (std::uint32_t i = PublishQueue::lazy_per_turn_max; i < count; ++i)
      queue.add(CounterRow{i}, 100, true, beat);
    queue.take_due(beat, taken);
    CHECK(queue.empty());
    queue.add(CounterRow{count}, 100, false, beat);
    queue.take_due(queue.next_deadline(), taken);
    CHECK(taken.size() == count + 1);
    CHECK(queue.empty());
  }
}

}  // namespace starling
