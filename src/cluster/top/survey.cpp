#include "top/survey.hpp"

#include <algorithm>
#include <chrono>

#include "rules/principal_hash.hpp"

namespace starling {
namespace {

/// For all limits together, and for one. The latter just fills a hash table.
constexpr std::size_t peaks_of_all_max = 224'000;
constexpr std::size_t peaks_of_one_max = 14'000;
/// Reading calendar limits then takes about a hundredth of the time.
constexpr Duration period_pause_min = std::chrono::seconds(5);
constexpr Duration period_pause_per_row = std::chrono::microseconds(60);

/// Peers send the last counts of a window with their first periodic flush after it.
std::uint64_t settling_ms(const Limit& limit) {
  return std::min<std::uint64_t>(std::uint64_t{limit.window_s} * 750, 3000);
}

}  // namespace

void Survey::follow_rules() {
  if (std::exchange(changes_count_, limiter_.changes().count()) == limiter_.changes().count()) return;
  auto former = std::exchange(watched_, {});
  const std::vector<Rule>& rules = limiter_.rules().rules;
  for (std::uint32_t index = 0; index < rules.size() && watched_.size() < limits_max; ++index) {
    const Terms& terms = limiter_.index().usual_terms(index);
    // Those of the file too, so that a runtime override does not drop what is known of them.
    for (const auto limits : {std::span<const Limit>(rules[index].limits), terms.limits}) {
      for (const Limit& limit : limits) {
        if (limit.burst > 0) continue;
        const std::pair key(limit.window_s, terms.rule);
        watched_.insert(former.extract(key));
        Watched& watched = watched_[key];
        watched.tag = terms.rule;
        watched.limit = limit;
        watched.is_sent = rules[index].is_sent;
        watched.is_learning = terms.learning;
        watched.nearness.rule = index;
        watched.nearness.window_s = limit.window_s;
      }
    }
  }
  capacity_ = std::min(peaks_of_all_max / std::max<std::size_t>(watched_.size(), 1), peaks_of_one_max);
}

void Survey::begin_if_due(Watched& watched, const ClusterState& around) const {
  const std::uint32_t length_s = watched.limit.window_s;
  const std::uint64_t settled_s =
      saturating_sub(ms_since_epoch(around.wall), settling_ms(watched.limit)) / 1000;
  const std::uint64_t running = settled_s / length_s;
  const auto begin = [&](std::uint64_t id) {
    watched.walks.push_back(
        counters_.begin_walk({length_s, WindowId{id}}, RowLabel::of(RowKind::hits, watched.tag)));
  };
  if (watched.limit.kind() == LimitKind::calendar) {
    if (around.now < watched.next_reading) return;
    watched.next_reading = around.now + period_pause_min +
                           period_pause_per_row * static_cast<std::int64_t>(counters_.counters_count());
    watched.reading_until_s = settled_s;
    for (std::uint64_t id = saturating_sub(running, 2); id <= running; ++id) begin(id);
    return;
  }
  if (running == 0 || running * length_s == watched.until_s) return;
  watched.reading_until_s = running * length_s;
  begin(running - 1);
  const bool has_skipped = watched.since_s != 0 && watched.reading_until_s != watched.until_s + length_s;
  if (has_skipped || limiter_.usage().gave_way_before({length_s, WindowId{running}}, counters_))
    watched.is_incomplete = true;
}

void Survey::add(Watched& watched, const CounterId& id, UseProfile::Sample sample,
                 std::uint64_t began_s) const {
  if (sample.used == 0) return;
  sample.used = std::min(sample.used, limit_requests_max);
  if (watched.since_s == 0 || began_s < watched.since_s) watched.since_s = began_s;
  if (watched.profile.is_large(sample.used))
    counters_.for_each_share(counters_.find(id),
                             [&](OriginIndex origin, Hits) { sample.counted_by = origin; });
  watched.profile.add(sample, capacity_);
  const auto own = reader_.present_limit(watched.nearness.rule, id);
  if (own && !own->is_learning && sample.used >= own->amount) ++watched.cut_off;
  if (!own && !watched.is_learning && sample.used >= watched.limit.requests) ++watched.limit_unknown;
  if (!own && watched.is_sent) return;
  const Hits limit = own && watched.is_sent ? own->amount : watched.limit.requests;
  const double part = static_cast<double>(sample.used) / static_cast<double>(std::max<Hits>(limit, 1));
  std::size_t index = 0;
  while (index < Nearness::bounds.size() && part > Nearness::bounds[index]) ++index;
  ++watched.nearness.samples[index];
  watched.nearness.sum += part;
}

void Survey::read_period(Watched& watched, const CounterId& id) const {
  const auto entry = roster_.find(id.key);
  if (!entry || entry->term->ends_s <= watched.until_s) return;
  const Hits used = limiter_.usage().booked(id, counters_).sum();
  if (entry->term->ends_s <= watched.reading_until_s) {
    // The key is another one in each period.
    const std::uint64_t caller =
        entry->principal ? PrincipalHasher(limiter_.hash(), {}, *entry->principal).state() : id.key.value;
    return add(watched, id, {.caller = caller, .key = id.key, .used = used}, entry->term->begins_s);
  }
  const auto reading = used == 0 ? std::nullopt : reader_.read(id, true);
  if (!reading) return;
  // Finding the limit is most of the work, and a reading with a name has it already.
  const auto own = reading->name && reading->is_limit_known
                       ? std::optional(CounterReader::PresentLimit{.amount = reading->name->limit})
                       : reader_.present_limit(watched.nearness.rule, id);
  if (!own) {
    ++watched.budgets.unknown;
    return;
  }
  const Hits limit = own->amount;
  if (used >= limit - limit / 5) ++watched.budgets.nearly_used;
  if (used >= limit) ++watched.budgets.used_up;
}

void Survey::prefetch_step(CounterTable::Walk walk) const {
  std::size_t rows_left = Slice::rows_per_step;
  counters_.walk_on(walk, rows_left, [&](const CounterId& id, Hits) { reader_.prefetch(id); });
}

bool Survey::read(Watched& watched, Slice& slice) const {
  const Usage& usage = limiter_.usage();
  const bool is_calendar = watched.limit.kind() == LimitKind::calendar;
  const auto visit = [&](const CounterId& id, Hits stored) {
    if (is_calendar) return read_period(watched, id);
    const Hits used = usage.has_refunds() ? usage.booked(id, counters_).sum() : stored;
    add(watched, id, {.caller = id.key.value, .key = id.key, .used = used},
        watched.reading_until_s - id.window.length_s);
  };

  for (CounterTable::Walk& walk : watched.walks) {
    while (!walk.is_done) {
      if (slice.is_over()) return false;
      std::size_t rows_left = Slice::rows_per_step;
      if (is_calendar) prefetch_step(walk);
      counters_.walk_on(walk, rows_left, visit);
      slice.count(Slice::rows_per_step - rows_left);
    }
    if (walk.is_broken && !is_calendar) watched.is_incomplete = true;
  }
  return true;
}

void Survey::read_slice(const ClusterState& around) {
  const bool is_loop_busy = next_slice_ != never && around.now > next_slice_ + Slice::length;
  next_slice_ = never;
  if (around.is_joining) return;
  follow_rules();
  reader_.prepare(around);

  Slice slice(clock_);
  for (auto& [key, watched] : watched_) {
    if (watched.walks.empty()) begin_if_due(watched, around);
    if (watched.walks.empty()) continue;

    // A plain window expires soon, and a busy loop would give it too few slices until then.
    if (is_loop_busy && watched.limit.kind() != LimitKind::calendar) slice.catch_up();
    if (!read(watched, slice)) {
      next_slice_ = around.now + slice.took() + Slice::pause;
      return;
    }

    watched.walks.clear();
    watched.until_s = watched.reading_until_s;
    watched.nearness.budgets = std::exchange(watched.budgets, {});
  }
}

std::vector<Suggestion> Survey::suggest(const SuggestQuery& query, WallTime wall) {
  follow_rules();
  const auto rule = limiter_.find_rule(query.rule);
  std::vector<Suggestion> all;
  for (const auto& [key, watched] : watched_) {
    const Limit& limit = watched.limit;
    if (rule != watched.nearness.rule || limit.window_s != query.window_s.value_or(limit.window_s)) continue;
    const WallTime settled = wall - std::chrono::milliseconds(settling_ms(limit));
    const std::uint64_t ends_s = Window::at(settled, limit.window_s).end_ms() / 1000;
    const PeriodSpan running = limit.kind() == LimitKind::calendar
                                   ? period_at(limit.calendar, settled)
                                   : PeriodSpan{.start_s = ends_s - limit.window_s, .end_s = ends_s};
    Suggestion& out = all.emplace_back();
    out.window_s = limit.window_s;
    out.limit = limit.requests;
    out.is_learning = watched.is_learning;
    out.is_incomplete = watched.is_incomplete;
    out.watched_s = watched.since_s == 0 ? 0 : saturating_sub(running.start_s, watched.since_s);
    out.next_in_s = saturating_sub(running.end_s, ms_since_epoch(settled) / 1000);
    out.cut_off = watched.cut_off;
    out.limit_unknown = watched.limit_unknown;
    watched.profile.describe(query.candidates, out);
  }
  return all;
}

std::vector<Nearness> Survey::nearness() {
  follow_rules();
  std::vector<Nearness> all;
  all.reserve(watched_.size());
  for (const auto& [key, watched] : watched_) all.push_back(watched.nearness);
  return all;
}

}  // namespace starling
