/// A fault of nodes that have an IPv4 and an IPv6 address: one of the two stops working for good, as when a
/// route or a firewall rule for one family is lost. The nodes must go on at their other addresses.
#pragma once

#include <string>

#include "sim/simulation.hpp"

namespace starling::sim {

/// Returns a description for the story of the run.
std::string break_address(Simulation& simulation, NodeIndex node, Family family);

}  // namespace starling::sim
