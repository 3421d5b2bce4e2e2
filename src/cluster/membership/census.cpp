// Counts the live nodes, and the nodes that should be there.
//
// DNS lists addresses, not nodes. Our own addresses are among them, a dual-stack node has two, and a node
// that has left stays listed for a while. Addresses whose last heartbeat came from the same origin belong to
// the same node. An address from which no heartbeat ever came counts as one node, because nothing better is
// known.
#include <algorithm>
#include <iterator>

#include "membership/membership.hpp"

namespace starling {

const Membership::Census& Membership::take_census() const {
  census_stale_ = false;
  const auto is_live = [](const auto& item) { return item.second.live(); };
  census_.rank =
      static_cast<std::uint32_t>(std::count_if(peers_.begin(), peers_.lower_bound(options_.self), is_live));

  std::uint32_t never_heard = 0;
  std::vector<OriginId> fell_silent;
  census_.somebody_is_listed = false;
  for (const auto& [endpoint, candidate] : addresses_.all()) {
    census_.somebody_is_listed = census_.somebody_is_listed || candidate.in_dns;
    if (!candidate.in_dns || candidate.is_own()) continue;
    const Peer* peer = find(candidate.origin);
    if (peer != nullptr && (peer->live() || peer->state == PeerState::left)) continue;
    // The successor of a node that has left is not missing during its handshake.
    const Peer* former = peer == nullptr ? find(candidate.tenant) : nullptr;
    if (former != nullptr && former->state == PeerState::left) continue;
    if (candidate.origin == OriginId{}) {
      ++never_heard;
    } else {
      fell_silent.push_back(candidate.origin);
    }
  }
  std::sort(fell_silent.begin(), fell_silent.end());
  const auto end = std::unique(fell_silent.begin(), fell_silent.end());
  census_.known_count =
      nodes_count() + never_heard + static_cast<std::uint32_t>(std::distance(fell_silent.begin(), end));
  return census_;
}

}  // namespace starling
