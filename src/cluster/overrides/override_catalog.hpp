/// The indexes by which operators find runtime overrides, so that no command or probe reads the whole table.
/// The table updates them with each change.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/fingerprint.hpp"
#include "base/key_counts.hpp"
#include "overrides/override_entry.hpp"

namespace starling {

class OverrideCatalog {
 public:
  using Place = std::uint64_t;
  struct InReadingOrder {
    bool operator()(const OverrideEntry* a, const OverrideEntry* b) const {
      return in_reading_order(a->what, b->what);
    }
  };
  using Sorted = std::set<const OverrideEntry*, InReadingOrder>;
  /// A kind, and the name of a rule as it is stored.
  using Group = std::pair<RuntimeOverride::Kind, std::string>;

  /// For every entry, also a tombstone.
  void count_subject(Place place, const RuntimeOverride& subject, Counting counting);
  /// A pointer to `entry` is kept while it is counted.
  void count_in_force(const OverrideEntry& entry, Counting counting);

  /// The values by which an override names its callers. A value and its fingerprint are the same here.
  static std::vector<Fingerprint> values_of(const RuntimeOverride& subject);
  /// The first place after `after` whose subject names all these values, or 0. There is at least one value.
  Place next_naming(std::span<const Fingerprint> values, Place after) const;

  // The rest is about the overrides in force.
  const Sorted& sorted() const { return sorted_; }
  /// The first one that is not before this subject.
  Sorted::const_iterator from(RuntimeOverride subject) const;
  const KeyCounts<Group>& groups() const { return groups_; }
  /// How many name each rule, by its name as it is stored.
  KeyCounts<std::string> counts_by_rule() const;
  /// The window lengths and calendars of their limits.
  const KeyCounts<std::pair<std::uint32_t, CalendarId>>& windows() const { return windows_; }
  /// For each rule, when callers were made unlimited without an expiry, in ms since the epoch. An override of
  /// the whole rule counts as 0, also with an expiry.
  const std::map<std::string, KeyCounts<std::uint64_t>>& unlimited_since() const { return unlimited_since_; }

 private:
  absl::btree_set<std::pair<std::uint64_t, Place>> by_value_;
  Sorted sorted_;
  KeyCounts<Group> groups_;
  KeyCounts<std::pair<std::uint32_t, CalendarId>> windows_;
  std::map<std::string, KeyCounts<std::uint64_t>> unlimited_since_;
};

}  // namespace starling
