// Finds out in which region this node is, without any setting: its region is the peers that are near.
//
// A region's number comes from the lowest origin in it. Nodes may disagree, as they do for a moment when that
// origin changes. That costs packets and no counts, because each peer still acknowledges for itself.
#include <algorithm>

#include "membership/membership.hpp"

namespace starling {

void Membership::find_region() {
  OriginId lowest = options_.self;
  bool reaches_far = false;
  std::uint32_t lost_far_count = 0;
  for (const auto& [origin, peer] : peers_) {
    if (peer.live() && peer.is_near()) lowest = std::min(lowest, origin);
    if (!peer.is_far()) continue;
    reaches_far = reaches_far || peer.live();
    if (peer.state != PeerState::dead) continue;
    const Candidate* at = addresses_.find(peer.heartbeat);
    if (at != nullptr && at->origin == origin) ++lost_far_count;
  }
  region_ = reaches_far ? static_cast<std::uint32_t>(lowest.value % 0xFFFF'FFFF) + 1 : 0;
  // The larger part goes on, or a failed outpost would stop everything.
  is_region_cut_off_ = !reaches_far && lost_far_count >= nodes_count() && known_count() >= 2 * nodes_count();
}

}  // namespace starling
