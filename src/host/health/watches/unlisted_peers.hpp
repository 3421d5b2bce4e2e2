/// Finds live peers that DNS has not listed for minutes.
///
/// Such a peer belongs to another installation, or a new node does not wait for its counts. For a shorter
/// time it is normal, because DNS answers from a cache.
#pragma once

#include <chrono>
#include <map>
#include <span>
#include <vector>

#include "base/time.hpp"
#include "health/watches/differing_rules.hpp"

namespace starling {

class UnlistedPeers {
 public:
  static constexpr Duration quiet_for = std::chrono::minutes(2);

  /// Call this about once a second.
  void look(std::span<const PeerView> peers, Instant now) {
    std::map<OriginId, Instant> since;
    for (const PeerView& peer : peers) {
      if (!is_live(peer) || peer.is_listed) continue;
      const auto before = since_.find(peer.origin);
      since[peer.origin] = before == since_.end() ? now : before->second;
    }
    since_ = std::move(since);
  }
  /// Sorted.
  std::vector<OriginId> lasting(Instant now) const {
    std::vector<OriginId> origins;
    for (const auto& [origin, since] : since_)
      if (now - since >= quiet_for) origins.push_back(origin);
    return origins;
  }

 private:
  std::map<OriginId, Instant> since_;
};

}  // namespace starling
