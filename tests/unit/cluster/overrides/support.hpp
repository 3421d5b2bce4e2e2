/// What the tests of live overrides share.
#pragma once

#include <string>

#include "base/random.hpp"
#include "overrides/override_table.hpp"

namespace starling {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

inline constexpr WallTime noon{milliseconds(1'800'000'000'000)};
inline const KeyedHash hash{"starling"};

inline RuntimeOverride limit_of(std::string rule, Hits requests) {
  RuntimeOverride what;
  what.rule = std::move(rule);
  what.limits = {Limit{.requests = requests, .window_s = 10}};
  return what;
}

inline RuntimeOverride learning_of(std::string rule, bool learning) {
  RuntimeOverride what;
  what.kind = RuntimeOverride::Kind::learning;
  what.rule = std::move(rule);
  what.learning = learning;
  return what;
}

inline RuntimeOverride ignoring(std::string principal) {
  RuntimeOverride what;
  what.kind = RuntimeOverride::Kind::ignoring;
  what.principal = std::move(principal);
  return what;
}

inline OverrideEntry entry_of(RuntimeOverride what) {
  OverrideEntry entry;
  entry.what = std::move(what);
  entry.set_by = "alice";
  entry.set_on = "node-1";
  return entry;
}

inline OverrideEntry stamped(RuntimeOverride what, WallTime wall, std::uint64_t origin = 9) {
  OverrideEntry entry = entry_of(std::move(what));
  entry.stamp = Stamp{.wall_ms = ms_since_epoch(wall), .logical = 0, .origin = OriginId{origin}};
  return entry;
}

inline OverrideTable table_of(std::uint64_t self, std::size_t entries_max = 100) {
  return OverrideTable(OverrideTable::Options{.self = OriginId{self}, .entries_max = entries_max}, hash);
}

inline std::vector<OverrideEntry> all_of(const OverrideTable& table) {
  std::vector<OverrideEntry> all;
  table.visit_after(0, [&](OverrideTable::Place, const OverrideEntry& entry) {
    all.push_back(entry);
    return true;
  });
  return all;
}

}  // namespace starling
