/// Compares the settings by which nodes name a caller.
///
/// Nodes that differ in them have different counters for one client, so it gets the limit from each group.
/// The digest of the rules does not show that.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.hpp"

namespace starling {

/// For `wire::NodeFigures::naming`. `--attributes` is a hash, because the list can be long.
std::string naming_of(const Settings& settings);

/// The first setting in which `theirs` differs, such as "--trusted-hops 2 (here: 1)". Empty if there is none.
/// Settings that only one of the two tells are no difference.
std::string naming_difference(std::string_view ours, std::string_view theirs);

}  // namespace starling
