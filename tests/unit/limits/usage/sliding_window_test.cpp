#include "usage/sliding_window.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <limits>

#include "base/random.hpp"

namespace starling {
namespace {

constexpr Window window{.length_s = 10, .id = WindowId{100}};  // from 1,000,000 ms to 1,010,000 ms

WallTime at(std::int64_t ms) {
  return WallTime(std::chrono::milliseconds(1'000'000 + ms));
}

/// A limit, one caller, and the hits that it was admitted. Times are in milliseconds and never decrease.
class Log {
 public:
  Log(Hits limit, std::uint32_t window_s) : limit_(limit), window_s_(window_s) {}

  /// Sends a request of one hit. Its final cost may be higher.
  bool ask(std::uint64_t now_ms, Hits cost = 1) {
    turn_to(now_ms);
    if (current_ + 1 + weighted_previous(previous_, window_, wall_, limit_) > limit_) return false;
    note(now_ms, cost);
    return true;
  }
  bool ask_for(std::uint64_t now_ms, Hits cost) {
    turn_to(now_ms);
    if (current_ + cost + weighted_previous(previous_, window_, wall_, limit_) > limit_) return false;
    note(now_ms, cost);
    return true;
  }
  std::uint64_t wait_ms() const {
    return sliding_wait_ms({.previous = previous_, .current = current_, .limit = limit_}, limit_ - 1, window_,
                           wall_);
  }

  /// By how much the fullest of all intervals so far is below limit * (1 + s / L) + 7/8, in eighths of a hit
  /// times L. s is the time from its first hit to its last.
  std::int64_t room() const { return room_; }

  std::uint64_t length_ms() const { return window_.length_ms(); }
  Hits limit() const { return limit_; }
  Hits previous() const { return previous_; }
  Hits current() const { return current_; }
  Hits total() const { return total_; }

 private:
  void turn_to(std::uint64_t now_ms) {
    wall_ = WallTime(std::chrono::milliseconds(now_ms));
    const Window now = Window::at(wall_, window_s_);
    if (now.id == window_.id) return;
    previous_ = now.id.value == window_.id.value + 1 ? current_ : 0;
    current_ = 0;
    window_ = now;
  }
  /// Of all intervals that end here, the one that is closest to the bound begins where `8 L * hits before - 8
  /// N * time` is lowest.
  void note(std::uint64_t now_ms, Hits cost) {
    const auto length = static_cast<std::int64_t>(length_ms());
    const auto limit = static_cast<std::int64_t>(limit_);
    const std::int64_t filled = 8 * limit * static_cast<std::int64_t>(now_ms);
    lowest_ = std::min(lowest_, 8 * length * static_cast<std::int64_t>(total_) - filled);
    total_ += cost;
    current_ += cost;
    const std::int64_t fullest = 8 * length * static_cast<std::int64_t>(total_) - filled - lowest_;
    room_ = std::min(room_, (8 * limit + 7) * length - fullest);
  }

  Hits limit_;
  std::uint32_t window_s_;
  Window window_{.length_s = window_s_, .id = WindowId{0}};
  WallTime wall_{};
  Hits previous_ = 0, current_ = 0, total_ = 0;
  std::int64_t lowest_ = std::numeric_limits<std::int64_t>::max();
  std::int64_t room_ = std::numeric_limits<std::int64_t>::max();
};

/// From 1 to 1,000, small ones more often.
Hits draw_limit(Random& random) {
  constexpr std::array<std::uint64_t, 4> below{3, 10, 100, 1000};
  return 1 + random.below(below[random.below(below.size())]);
}

}  // namespace

TEST_SUITE("usage.sliding_window") {
  TEST_CASE("the previous window counts for its share, rounded down but for the last eighth of a hit") {
    CHECK(weighted_previous(100, window, at(0)) == 100);
    CHECK(weighted_previous(100, window, at(12)) == 100);
    CHECK(weighted_previous(100, window, at(13)) == 99);
    CHECK(weighted_previous(100, window, at(2500)) == 75);
    CHECK(weighted_previous(100, window, at(2512)) == 75);
    CHECK(weighted_previous(100, window, at(2513)) == 74);
    CHECK(weighted_previous(1, window, at(1250)) == 1);
    CHECK(weighted_previous(1, window, at(1251)) == 0);
    CHECK(weighted_previous(0, window, at(0)) == 0);
  }

  TEST_CASE("what is above the limit does not slide out") {
    CHECK(weighted_previous(150, window, at(0), 100) == 150);
    CHECK(weighted_previous(150, window, at(5000), 100) == 100);
    CHECK(weighted_previous(150, window, at(9999), 100) == 50);
    CHECK(weighted_previous(150, window, at(10'000), 100) == 50);
    CHECK(weighted_previous(100, window, at(5000), 0) == 100);
  }

  TEST_CASE("a clock outside the window sees an end of it") {
    CHECK(weighted_previous(100, window, at(-5000)) == 100);
    CHECK(weighted_previous(100, window, at(10'000)) == 0);
    CHECK(weighted_previous(100, window, at(50'000)) == 0);
  }

  TEST_CASE("counts near the largest do not overflow") {
    const Window first{.length_s = window_s_max, .id = WindowId{0}};
    const WallTime begin(std::chrono::milliseconds(0));
    CHECK(weighted_previous(hits_max, first, begin) == hits_max);
    CHECK(weighted_previous(hits_max, first, begin, 1) == hits_max);
    CHECK(sliding_wait_ms({.previous = hits_max}, hits_max - 1, first, begin) == 1);
    CHECK(sliding_wait_ms({.previous = hits_max, .limit = 1}, 0, first, begin) == first.length_ms());
  }

  TEST_CASE("the wait is the shortest after which what is wanted fits") {
    Random random(1);
    int waits = 0;
    for (int i = 0; i < 5000; ++i) {
      const SlidingCounts counts{.previous = random.below(50),
                                 .current = random.below(50),
                                 .limit = random.chance(0.3) ? hits_max : random.below(50)};
      const Hits wanted = random.below(50);
      const auto now = static_cast<std::int64_t>(random.below(10'000));
      const auto used_at = [&](std::int64_t ms) {
        const WindowId id{window.id.value + static_cast<std::uint64_t>(ms / 10'000)};
        const Window then{.length_s = 10, .id = id};
        if (id == window.id)
          return counts.current + weighted_previous(counts.previous, then, at(ms), counts.limit);
        if (id.value > window.id.value + 1) return Hits{0};
        return weighted_previous(counts.current, then, at(ms), counts.limit);
      };
      if (used_at(now) <= wanted) continue;
      ++waits;
      const auto wait = static_cast<std::int64_t>(sliding_wait_ms(counts, wanted, window, at(now)));
      CHECK(used_at(now + wait) <= wanted);
      CHECK(used_at(now + wait - 1) > wanted);
    }
    CHECK(waits > 2000);
  }

  TEST_CASE("debt that weighs more than is wanted has to leave with its window") {
    CHECK(sliding_wait_ms({.previous = 30, .current = 0, .limit = 10}, 9, window, at(4000)) == 6000);
    CHECK(sliding_wait_ms({.previous = 0, .current = 30, .limit = 10}, 9, window, at(4000)) == 16'000);
    CHECK(sliding_wait_ms({.previous = 0, .current = 0}, 0, window, at(0)) >= 1);
  }
}

TEST_SUITE("usage.sliding_window logs") {
  TEST_CASE(
      "no interval has limit x (1 + its length / the window's) and 7/8 of a hit, however requests come") {
    std::size_t close = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      Log log(draw_limit(random), static_cast<std::uint32_t>(1 + random.below(100)));
      const std::uint64_t length = log.length_ms();
      for (std::uint64_t now = 0; now < 12 * length;) {
        const std::uint64_t left = length - now % length;
        switch (random.below(4)) {
          case 0:  // a pause, often up to the last moment of a window
            now += random.chance(0.7) ? left - 1 : random.below(2 * length);
            break;
          case 1:  // all there is
            while (log.ask(now)) {
            }
            now += 1;
            break;
          case 2:  // as often as the limit allows, for a while
            for (const std::uint64_t end = now + random.below(length); now < end; now += log.wait_ms())
              while (log.ask(now)) {
              }
            break;
          default:  // expensive requests
            for (int i = 0; i < 5; ++i)
              log.ask_for(now += random.below(length / 10), 1 + random.below(log.limit()));
        }
      }
      REQUIRE(log.room() > 0);
      close += log.room() < static_cast<std::int64_t>(length) / 4;
    }
    CHECK(close > 100);  // the bound is met but for a thirty-second of a hit
  }

  TEST_CASE(
      "who asks more than 8/7 times as often as the limit allows gets the whole limit in every window") {
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      Log log(seed <= 10 ? seed : draw_limit(random), static_cast<std::uint32_t>(60 + random.below(3600)));
      const std::uint64_t gap_max = (7 * log.length_ms() - 1) / (8 * log.limit());
      const std::uint64_t gap = random.chance(0.5) ? gap_max : gap_max - random.below(gap_max / 2);
      std::uint64_t now = random.below(log.length_ms());
      for (Hits full = 0; full < 6; now += gap) {
        const std::uint64_t next = now + gap;
        log.ask(now);
        if (next / log.length_ms() == now / log.length_ms()) continue;
        if (full++ > 0) REQUIRE(log.current() == log.limit());  // the first window began in the middle
      }
    }
  }

  TEST_CASE(
      "who asks as often as the limit allows is denied once at most, if it waits as long as it is told") {
    std::size_t denials = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      const Hits limit = seed <= 10 ? seed : draw_limit(random);
      Log log(limit, static_cast<std::uint32_t>(limit * (1 + random.below(20))));
      const std::uint64_t gap = log.length_ms() / limit;
      std::uint64_t denied = 0;
      for (std::uint64_t now = random.below(gap), end = 8 * log.length_ms(); now < end;) {
        const bool passed = log.ask(now);
        denied += !passed;
        now += passed ? gap : log.wait_ms();
      }
      REQUIRE(denied <= 1);
      denials += denied;
    }
    CHECK(denials > 10);  // one phase of eight
    CHECK(denials < 80);
  }

  TEST_CASE("a limit of 1 never admits two within an eighth of a window, and always after nine eighths") {
    for (std::uint64_t first = 0; first < 8000; first += 7) {
      CAPTURE(first);
      Log log(1, 8);
      REQUIRE(log.ask(first));
      REQUIRE_FALSE(log.ask(first + 1000));
      REQUIRE(log.ask(first + 9001));
    }
  }

  TEST_CASE("costs that are known afterwards are paid back in the next window") {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      Log log(draw_limit(random), 10);
      const Hits cost_max = 1 + random.below(4 * log.limit());
      const std::uint64_t step = 1 + random.below(500);
      for (std::uint64_t now = 0; now < 30 * log.length_ms(); now += step) {
        log.ask(now, random.chance(0.5) ? cost_max : 1 + random.below(cost_max));
        REQUIRE(log.previous() + log.current() < 2 * log.limit() + cost_max);
      }
      REQUIRE(log.total() > 0);
    }
  }
}

}  // namespace starling
