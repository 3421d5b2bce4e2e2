#include "engine/live_origins.hpp"

#include <algorithm>

namespace starling {

void LiveOrigins::find(const Membership& membership, const Gossip& gossip) {
  has_old_peer_ = false;
  all_know_labels_ = true;
  is_live_.assign(gossip.origin_rows_count(), false);
  distances_.by_origin.resize(is_live_.size());
  distances_.farthest = {};
  shares_by_demand_ = membership.region() != 0;
  for (const auto& [origin, peer] : membership.peers()) {
    if (!peer.live()) continue;
    has_old_peer_ = has_old_peer_ || !peer.can(wire::Feature::leases);
    all_know_labels_ = all_know_labels_ && peer.can(wire::Feature::labels);
    shares_by_demand_ = shares_by_demand_ && peer.can(wire::Feature::regions);
    distances_.farthest = std::max(distances_.farthest, peer.distance());
    if (const auto index = gossip.index_of(origin)) {
      is_live_[index->value] = true;
      distances_.by_origin[index->value] = peer.distance();
    }
  }
}

}  // namespace starling
