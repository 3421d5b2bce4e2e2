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
#include <string>

#include "sim/simulation.hpp"

namespace starling::sim {

using KnownOverrides = std::map<OverrideTable::Place, OverrideEntry>;

/// The newest entry for each subject on all running nodes.
KnownOverrides overrides_known(Simulation& simulation);

/// Call it at a time when the running nodes should have equal overrides. Returns the violated condition as
/// text; empty if there is none. Entries of `known` that have expired by any node's clock may be missing.
std::string overrides_disagreement(Simulation& simulation, const KnownOverrides& known = {});

}  // namespace starling::sim
