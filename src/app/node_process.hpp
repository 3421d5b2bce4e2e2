/// Implements `starling node`: runs a node with its servers on one event loop and handles signals.
#pragma once

#include <map>
#include <string>

namespace starling {

/// Runs until a signal stops it. `flags`: values of the command line by the setting's name. Returns the exit
/// code: 0 stopped as requested, 1 failed, 2 wrong usage.
/// `as_reference`: the variables of envoyproxy/ratelimit apply too.
int run_node(const std::map<std::string, std::string>& flags, bool as_reference);

}  // namespace starling
