/// Determines the name of a node: from its settings, else the host name. Nodes that share a machine add their
/// address or port.
#pragma once

#include <string>

#include "config/settings.hpp"

namespace starling {

std::string node_name_of(const Settings& settings);

}  // namespace starling
