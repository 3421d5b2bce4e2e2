/// Knows which counters of calendar periods are still needed, and how much room the next period will need.
///
/// A bill can be read until the end of the following period, but its envelope (`rules/limit_window.hpp`) is
/// kept longer, and mixes periods. So the roster is asked about each counter. One that it does not know
/// stays.
#pragma once

#include <cstdint>
#include <optional>

#include "callers/roster.hpp"
#include "counter/counter_table.hpp"

namespace starling {

class PeriodRows {
 public:
  /// Both outlive this object.
  PeriodRows(CounterTable& counters, const Roster& roster) : counters_(counters), roster_(roster) {}

  /// Removes what no decision and no bill needs, as `CounterTable::sweep`.
  bool sweep(WallTime wall, std::size_t budget, const CounterTable::Forget& forget);

  /// The `--max-counters` at which two periods fill the table, if each has as many callers as the larger of
  /// the current and the last one. 0 without such callers. O(terms).
  std::size_t counters_needed(const TableUse& table, WallTime wall) const;

 private:
  bool is_needless(const CounterId& id, std::uint64_t now_s) const;

  CounterTable& counters_;
  const Roster& roster_;
  std::optional<std::uint64_t> judged_s_;  // periods end at whole seconds
  std::size_t ends_count_ = 0;             // of periods and of bills, over all rows of the roster
};

}  // namespace starling
