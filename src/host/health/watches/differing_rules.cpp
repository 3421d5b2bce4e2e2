#include "health/watches/differing_rules.hpp"

#include <algorithm>

namespace starling {

void DifferingRules::look(std::span<const PeerView> peers, std::uint64_t own, Instant now) {
  if (std::none_of(peers.begin(), peers.end(),
                   [&](const PeerView& peer) { return has_other_rules(peer, own); }))
    since_.reset();
  else if (!since_)
    since_ = now;
}

std::optional<Duration> DifferingRules::lasted(Instant now) const {
  if (!since_) return std::nullopt;
  return now - *since_;
}

}  // namespace starling
