#include "counter/overflow_counts.hpp"

#include <algorithm>

namespace starling {
namespace {

/// Calls run on into the next window.
CounterId overflow_key(const CounterId& id) {
  return id.label.kind() == RowKind::calls_begun ? id.in({}) : id;
}

}  // namespace

Hits OverflowCounts::hits(const CounterId& id) const {
  const auto& table = tables_[place_of(id)];
  const Row* row = table ? table->rows.find(overflow_key(id)) : nullptr;
  return row == nullptr ? 0 : row->hits;
}

bool OverflowCounts::add(const CounterId& id, Hits hits) {
  auto& table = tables_[place_of(id)];
  if (!table) {
    table = std::make_unique<Table>();
    ++tables_count_;
  }
  table->needed_until_ms = std::max(table->needed_until_ms, WindowRetention{}.needed_until_ms(id.window));
  return !table->rows.update(overflow_key(id), [&](Row& row) {
    ++row.requests;
    row.hits =
        std::min(row.hits + hits, 2 * hits_per_request_max);  // above every limit, and no sum overflows
  });
}

void OverflowCounts::give_back(const CounterId& id, Hits hits) {
  if (this->hits(id) == 0) return;
  tables_[place_of(id)]->rows.update(overflow_key(id),
                                     [&](Row& row) { row.hits = saturating_sub(row.hits, hits); });
}

void OverflowCounts::expire(WallTime wall) {
  for (auto& table : tables_) {
    if (!table || table->needed_until_ms > ms_since_epoch(wall)) continue;
    table.reset();
    --tables_count_;
  }
}

}  // namespace starling
