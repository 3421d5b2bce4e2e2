/// Converts the internal views of a node to those of the public API.
#pragma once

#include <starling/view.hpp>

#include <vector>

#include "engine/view.hpp"
#include "health/status.hpp"

namespace starling::embed {

State state_of(EngineState state);
/// `own_rules`: the digest of this node's rules.
std::vector<Peer> peers_of(const std::vector<PeerView>& peers, std::uint64_t own_rules);
Counts counts_of(const EngineCounts& counts, const RuleSet& rules);
Status status_of(NodeStatus status);

}  // namespace starling::embed
