/// Lists peers for operators.
#pragma once

#include <vector>

#include "engine/view.hpp"
#include "engine/vitals_exchange.hpp"
#include "gossip/gossip.hpp"
#include "membership/membership.hpp"

namespace starling {

/// All peers, and the addresses at which no peer answers, sorted by address.
std::vector<PeerView> peer_views(const Membership& membership, const Gossip& gossip,
                                 const VitalsExchange& vitals, Instant now);

}  // namespace starling
