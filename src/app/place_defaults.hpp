/// Finds the defaults that depend on where the node runs: in a container, under systemd, or as `ratelimit`.
///
/// They are only defaults, so flags, variables and the rules file all outrank them.
#pragma once

#include <string>

#include "config/settings.hpp"

namespace starling {

struct PlaceDefaults {
  SettingDefaults settings;
  /// Why the token that systemd has passed cannot be used. Empty if there is no fault.
  std::string token_fault;
};

PlaceDefaults find_place_defaults(const Environment& environment, bool as_reference);

}  // namespace starling
