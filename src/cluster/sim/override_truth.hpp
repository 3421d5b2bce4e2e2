/// Checks the runtime overrides of a simulated cluster against the record of all that were really set and
/// deleted.
///
/// After the faults have ended and all updates have arrived, three conditions must hold: all running nodes
/// have the same table; it contains only entries that were really set; and no update is lost: for each
/// subject the table has the newest entry that any running node had, or a newer one.
///
/// A node whose clock was more than a day ahead may give an entry a new timestamp. So entries are compared
/// without their timestamps, and for entries stamped that far ahead only the subject must still be present.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "overrides/override_table.hpp"

namespace starling::sim {

class OverrideTruth {
 public:
  using Known = std::map<OverrideTable::Place, OverrideEntry>;

  /// Records that an override was set or deleted.
  void on_changed(OverrideTable::Place place, const OverrideEntry& entry) { said_[place].push_back(entry); }

  /// Number of subjects for which an override was ever set or deleted.
  std::size_t subjects_count() const { return said_.size(); }
  /// The newest entry for each subject in all `tables` together.
  static Known known(std::span<const OverrideTable* const> tables);

  /// Returns the violated condition as text; empty if there is none. `now` is the true time. `highest` is
  /// the latest time that any node's clock ever showed: entries that expire before it may have been
  /// dropped.
  std::string disagreement(std::span<const OverrideTable* const> tables, const Known& known, WallTime now,
                           WallTime highest) const;

  /// False while forged packets are valid, so that nodes must believe them: then a table may contain
  /// anything.
  bool demands_truth = true;

 private:
  bool was_said(OverrideTable::Place place, const OverrideEntry& entry) const;

  std::map<OverrideTable::Place, std::vector<OverrideEntry>> said_;
};

}  // namespace starling::sim
