#include "top/survey.hpp"

#include <doctest/doctest.h>

#include <map>

#include "../engine/net.hpp"

namespace starling {
namespace {

struct Surveyed : Net {
  explicit Surveyed(const Limit& limit, SliceClock clock = nullptr) : Net(RuleSet::built_in()) {
    rules.rules[0].limits = {limit};
    EngineOptions options = options_for(OriginId{1});
    options.has_neighborhood = false;
    options.counters_max = 100'000;
    options.slice_clock = clock;
    add(options);
  }
  Side& node() { return sides.front(); }
  void tick_after(Duration pause) {
    now += pause;
    node().engine->on_tick(now, wall(), node());
  }
  Suggestion suggestion() {
    return node().engine->admin().suggest({.rule = rules.rules[0].name}, now, wall(), node()).at(0);
  }
  void finish_window() { tick_after(std::chrono::seconds(suggestion().next_in_s)); }
};

}  // namespace

TEST_SUITE("top.survey") {
  TEST_CASE("the sketch counts a returning caller once, exactly while there are few, and stays small") {
    constexpr std::size_t capacity = 14'000;
    Random random(56);
    PeakSketch sketch;
    std::vector<std::pair<std::uint64_t, Hits>> callers(300'000);
    for (auto& caller : callers) caller.first = random.next();
    for (int window = 0; window < 3; ++window) {
      for (auto& [caller, peak] : callers) {
        const Hits used = 1 + random.below(1000);
        peak = std::max(peak, used);
        sketch.add(caller, used, capacity);
      }
    }
    const auto above = [&](Hits amount) {
      return static_cast<double>(
          std::ranges::count_if(callers, [&](const auto& each) { return each.second > amount; }));
    };
    CHECK(static_cast<double>(sketch.callers_above(995)) == above(995));
    for (const Hits amount : {0U, 500U, 900U, 970U})
      CHECK(static_cast<double>(sketch.callers_above(amount)) ==
            doctest::Approx(above(amount)).epsilon(0.05));
    CHECK(sketch.size() < 7 * capacity);
  }

  TEST_CASE("large amounts give rounded percentiles, and exact denials for round limits") {
    UseProfile profile;
    for (Hits caller = 1; caller <= 1000; ++caller)
      profile.add({.caller = caller, .key = {}, .used = caller * 1001}, 10'000);
    Suggestion out{.limit = 330'000};
    profile.describe(std::array<Hits, 1>{990'000}, out);
    CHECK(out.median == 510'000);
    CHECK(out.most == 1'001'000);
    CHECK(out.candidates.at(0).callers == 11);
    CHECK(out.candidates.at(0).denied == 11 * (995 * 1001 - 990'000));
    std::uint64_t shown = 0;
    for (const Suggestion::Bar& bar : out.histogram) shown += bar.count;
    CHECK(shown == 1000);
    CHECK(std::ranges::count(out.histogram, out.limit, &Suggestion::Bar::to) == 1);
    CHECK(out.histogram.size() <= 12);
  }

  TEST_CASE("a window is read once, in slices, and one that expires meanwhile is told") {
    Surveyed net({.requests = 10, .window_s = 60});
    const auto fill = [&] {
      for (int caller = 0; caller < 5000; ++caller) net.ask(net.node(), std::to_string(caller), 2);
      net.finish_window();
    };
    net.finish_window();
    fill();
    CHECK(net.suggestion().samples == Slice::usual_rows);
    for (int i = 0; i < 20; ++i) net.tick_after(std::chrono::milliseconds(100));
    CHECK(net.suggestion().total == 10'000);
    CHECK(net.suggestion().watched_s == 60);
    CHECK_FALSE(net.suggestion().is_incomplete);
    fill();
    for (int i = 0; i < 10; ++i) net.tick_after(std::chrono::minutes(3));
    CHECK(net.suggestion().is_incomplete);
  }

  TEST_CASE("slices of expensive rows are short, unless the loop is too busy to give a plain window enough") {
    // Each step of rows takes a whole slice.
    Surveyed net({.requests = 10, .window_s = 60}, [] {
      static Instant time{};
      return time += Slice::length;
    });
    net.finish_window();
    for (int caller = 0; caller < 5000; ++caller) net.ask(net.node(), std::to_string(caller));
    net.finish_window();
    CHECK(net.suggestion().samples == Slice::rows_per_step);
    net.tick_after(2 * Slice::length + Slice::pause);
    CHECK(net.suggestion().samples == 2 * Slice::rows_per_step);
    net.tick_after(std::chrono::milliseconds(5));
    CHECK(net.suggestion().samples == 2 * Slice::rows_per_step + Slice::usual_rows);
  }

  TEST_CASE("a running period counts callers near their budget, and a finished one becomes a sample") {
    Surveyed net(
        {100, envelope_s_of(Period::day), find_calendar({.period = Period::day}).value_or(no_calendar)});
    for (std::uint64_t day = 1; day <= 30; ++day) {
      for (const Hits used : {79U, 80U, 100U}) net.ask(net.node(), std::to_string(used), used);
      net.tick_after(std::chrono::seconds(10));
      CHECK(net.node().engine->admin().nearness().at(0).budgets.nearly_used == 2);
      CHECK(net.node().engine->admin().nearness().at(0).budgets.used_up == 1);
      net.finish_window();
      CHECK(net.node().engine->admin().nearness().at(0).budgets.nearly_used == 0);
      CHECK(net.suggestion().samples == 3 * day);
      CHECK(net.suggestion().cut_off == day);
      CHECK(net.suggestion().callers == 3);
    }
  }
}

}  // namespace starling
