#include "membership/own_region.hpp"

#include <algorithm>

namespace starling {

void OwnRegion::update(const PeerMap& peers, const AddressBook& addresses, const Census& census,
                       std::uint32_t nodes_count) {
  OriginId lowest = self_;
  bool reaches_far = false;
  std::uint32_t lost_far_count = 0;
  for (const auto& [origin, peer] : peers) {
    if (peer.live() && peer.is_near()) lowest = std::min(lowest, origin);
    if (!peer.is_far()) continue;
    reaches_far = reaches_far || peer.live();
    if (peer.state != PeerState::dead) continue;
    const Candidate* at = addresses.find(peer.heartbeat);
    if (at != nullptr && at->origin == origin) ++lost_far_count;
  }
  number_ = reaches_far ? static_cast<std::uint32_t>(lowest.value % 0xFFFF'FFFF) + 1 : 0;
  // The larger part goes on, or a failed outpost would stop everything.
  is_cut_off_ =
      !reaches_far && lost_far_count >= nodes_count && census.counts().known_count >= 2 * nodes_count;
}

}  // namespace starling
