#include "engine/period_rows.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace starling {

bool PeriodRows::is_needless(const CounterId& id, std::uint64_t now_s) const {
  const auto is_after = [&](const CounterId& charged, std::uint64_t Roster::Term::*end_s) {
    const auto entry = roster_.find(charged.key);
    return entry && entry->term->*end_s <= now_s;
  };
  const RowKind kind = id.label.kind();
  if (kind == RowKind::outcomes)
    return is_after(outcomes_of(id, Outcome::failed), &Roster::Term::ends_s) ||
           is_after(outcomes_of(id, Outcome::unknown), &Roster::Term::ends_s);
  return (kind == RowKind::hits || kind == RowKind::refunds) &&
         is_after(kind == RowKind::hits ? id : refunds_of(id), &Roster::Term::next_ends_s);
}

bool PeriodRows::sweep(WallTime wall, std::size_t budget, const CounterTable::Forget& forget) {
  if (!counters_.room().is_half_full()) return true;
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  if (std::exchange(judged_s_, now_s) != now_s) {
    std::size_t ends_count = 0;
    for (const auto& [term, rows_count] : roster_.terms())
      ends_count += (term.ends_s <= now_s ? rows_count : 0) + (term.next_ends_s <= now_s ? rows_count : 0);
    if (std::exchange(ends_count_, ends_count) != ends_count) counters_.sweep_anew();
  }
  return roster_.end() == 0 ||
         counters_.sweep([&](const CounterId& id) { return is_needless(id, now_s); }, budget, forget);
}

std::size_t PeriodRows::counters_needed(const TableUse& table, WallTime wall) const {
  struct Callers {
    std::size_t current = 0;
    std::size_t previous = 0;
  };
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  std::map<std::pair<std::string_view, std::uint32_t>, Callers> limits;
  for (const auto& [term, rows_count] : roster_.terms()) {
    if (term.loss != Roster::Loss::none || term.next_ends_s <= now_s) continue;
    Callers& of_limit = limits[{term.rule, term.window_s}];
    (now_s < term.ends_s ? of_limit.current : of_limit.previous) += rows_count;
  }
  std::size_t callers = 0;
  for (const auto& [limit, each] : limits) callers += std::max(each.current, each.previous);
  if (callers == 0 || table.period_hits == 0) return 0;

  const std::size_t billed = table.period_hits + table.period_refunds;
  const std::size_t rows = table.counters - billed + 2 * callers * billed / table.period_hits;
  const std::size_t on_top = std::min(table.period_outcomes, TableRoom::on_top_max_of(table.counters_max));
  const std::size_t numbers = rows * table.numbers / table.counters;
  // Names stay for three envelopes, in which up to four periods begin.
  const std::size_t names_bytes = 4 * callers * (roster_.bytes() / roster_.size());
  return std::max({rows - on_top, numbers * table.counters_max / table.numbers_max,
                   names_bytes / Roster::bytes_per_counter});
}

}  // namespace starling
