#include "top/denied_sketch.hpp"

#include "rules/limit_window.hpp"

namespace starling {

bool DeniedSketch::add(const CounterId& counter, Hits hits, Kind kind) {
  return rows_.update(counter, [&](Row& row) {
    Hits& count = kind == Kind::denied ? row.denied : kind == Kind::learned ? row.learned : row.exceeded;
    count = saturating_add(count, hits);
  });
}

void DeniedSketch::forget_ended(WallTime wall) {
  rows_.erase_if([&](const Row& row) { return latest_end_ms(row.counter.window) <= ms_since_epoch(wall); });
}

}  // namespace starling
