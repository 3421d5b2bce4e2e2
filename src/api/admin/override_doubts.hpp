/// Notices an override that would reach nobody by accident: by a padded id, or a list or range of addresses.
#pragma once

#include <string>

#include "rules/runtime_override.hpp"

namespace starling::admin {

/// Empty if there is no doubt. The text quotes no value, because it may be a secret.
std::string doubt_about_values(const RuntimeOverride& what);

/// The same, for the doubts that make a node refuse any override. These are only about values that are meant
/// for addresses, because a check can have an empty or padded value.
std::string fault_of_values(const RuntimeOverride& what);

}  // namespace starling::admin
