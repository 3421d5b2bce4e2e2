#include "engine/rule_sums.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace starling {
namespace {

/// Of callers without an override. For the window of an override, it is the rule's lowest limit.
Hits usual_limit_of(const CounterId& id, const Rule& rule, const Terms& terms) {
  if (id.label.kind() == RowKind::calls_begun) return terms.at_once.value_or(0);
  Hits lowest = hits_max;
  for (const Limit& limit : terms.limits) {
    if (id.label.kind() == RowKind::hits && limit.burst == 0 && limit.window_s == id.window.length_s)
      return limit.requests;
    lowest = std::min(lowest, limit.burst > 0 ? limit.burst : limit.requests);
  }
  if (terms.limits.empty()) return 0;
  return id.label.kind() == RowKind::calls_opened ? lowest / std::max<Hits>(rule.expected_cost, 1) : lowest;
}

bool is_summed(RowKind kind) {
  return kind == RowKind::hits || kind == RowKind::bucket_hits || kind == RowKind::calls_begun ||
         kind == RowKind::calls_opened;
}

/// Where a page begins. Its number grows from page to page, because `starling verify` stops if it does not.
struct SumsCursor {
  static constexpr unsigned row_bits = 29;  // for the largest --max-counters
  static constexpr unsigned page_bits = 13;
  static constexpr std::uint64_t row_mask = (std::uint64_t{1} << row_bits) - 1;
  static constexpr std::uint64_t page_mask = (std::uint64_t{1} << page_bits) - 1;

  CounterTable::Bookmark at;
  std::uint64_t page = 0;  ///< of its shelf; 0: the page begins with the shelf's first row

  static SumsCursor of(std::uint64_t number) {
    SumsCursor cursor{.page = number >> row_bits & page_mask};
    cursor.at.shelf = static_cast<std::uint32_t>(number >> (row_bits + page_bits));
    if (cursor.page > 0) cursor.at.row = CounterRow{static_cast<std::uint32_t>(number & row_mask)};
    return cursor;
  }
  SumsCursor moved_to(CounterTable::Bookmark next) const {
    if (next.row == no_counter_row) return {.at = next};
    return {.at = next, .page = next.shelf == at.shelf ? page + 1 : 1};
  }
  std::uint64_t number() const {
    const std::uint64_t row = page > 0 ? at.row.value : 0;
    return (std::uint64_t{at.shelf} << page_bits | page) << row_bits | row;
  }
};

}  // namespace

RuleSums sum_by_rule(Limiter& limiter, const CounterTable& counters, std::uint64_t from, WallTime wall) {
  // Each of the two bounds is about two milliseconds of work.
  constexpr std::size_t rows_max = 20'000;
  constexpr std::size_t sums_max = 2000;
  constexpr std::uint64_t groups_count = 64;
  std::map<std::tuple<RowLabel, std::uint32_t, std::uint64_t>, std::pair<CounterId, RuleSums::OfWindow>>
      windows;
  std::size_t rows_count = 0;
  std::size_t sums_count = 0;
  const auto add = [&](const CounterId& id, Hits hits) {
    ++rows_count;
    const RowKind kind = id.label.kind();
    if (!is_summed(kind)) return;
    auto& [any, sums] = windows[{id.label, id.window.length_s, id.window.id.value}];
    any = id;
    RuleSums::Group& group = sums.groups[id.key.value % groups_count];
    sums_count += group.hits == 0 ? 1 : 0;
    group.hits += hits;
    // The other kinds only grow, so they do not tell what is used.
    if (kind == RowKind::hits && id.window.end_ms() > ms_since_epoch(wall))
      group.most_used = std::max(group.most_used, hits);
  };

  // Rows that have come without a label can have got one since.
  const auto is_wanted = [](RowLabel label) {
    return is_summed(label.kind()) || label.kind() == RowKind::unknown;
  };
  const SumsCursor cursor = SumsCursor::of(from);
  CounterTable::Bookmark at = cursor.at;
  bool has_more = true;
  while (has_more && rows_count < rows_max && sums_count < sums_max)
    has_more = counters.read_shelf(at, rows_max - rows_count, is_wanted, add);

  std::map<RuleTag, std::uint32_t> positions;
  for (std::uint32_t i = 0; i < limiter.rules().rules.size(); ++i)
    positions.emplace(limiter.index().tag(i), i);
  RuleSums all{.next = has_more ? cursor.moved_to(at).number() : 0};
  for (auto& [name, item] : windows) {
    auto& [id, sums] = item;
    if (const auto position = positions.find(id.label.rule()); position != positions.end()) {
      const Rule& rule = limiter.rules().rules[position->second];
      const Terms terms = limiter.index().usual_terms(position->second);
      if (terms.learning) continue;
      sums.rule = rule.name;
      sums.is_sent = rule.is_sent;
      sums.limit = usual_limit_of(id, rule, terms);
    }
    sums.kind = static_cast<unsigned>(id.label.kind());
    sums.window_s = id.window.length_s;
    sums.window_id = id.window.id.value;
    all.windows.push_back(std::move(sums));
  }
  return all;
}

}  // namespace starling
