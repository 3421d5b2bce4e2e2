/// What operators see of an entry in a table of overrides or corrections.
#pragma once

#include "engine/view.hpp"
#include "overrides/override_entry.hpp"

namespace starling {

inline OverrideView view_of(const OverrideEntry& entry) {
  return OverrideView{.what = entry.what,
                      .set_by = entry.set_by,
                      .set_on = entry.set_on,
                      .set_at = WallTime(WallClock::duration(static_cast<std::int64_t>(entry.stamp.wall_ms))),
                      .expires_at = entry.expires_at};
}

}  // namespace starling
