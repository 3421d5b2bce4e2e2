/// Knows which origins belong to live peers, and how far away these are.
///
/// Every decision reads this. So it is computed only if a node or an origin has come or gone, and after
/// `forget`.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "gossip/gossip.hpp"
#include "membership/membership.hpp"
#include "usage/cluster_state.hpp"

namespace starling {

class LiveOrigins {
 public:
  void update(const Membership& membership, const Gossip& gossip) {
    const std::uint64_t changes = membership.live_changes() + gossip.origins_changes();
    if (changes_ != changes) [[unlikely]] {
      changes_ = changes;
      find(membership, gossip);
    }
  }
  /// Distances change without notice, so call this a few times a second.
  void forget() { changes_.reset(); }

  // As the fields of `ClusterState`.
  const std::vector<bool>& is_live() const { return is_live_; }
  const Distances* distances() const { return shares_by_demand_ ? &distances_ : nullptr; }
  bool has_old_peer() const { return has_old_peer_; }
  bool all_know_labels() const { return all_know_labels_; }

 private:
  void find(const Membership& membership, const Gossip& gossip);

  std::optional<std::uint64_t> changes_;
  std::vector<bool> is_live_;
  Distances distances_;
  bool shares_by_demand_ = false;
  bool has_old_peer_ = false;
  bool all_know_labels_ = true;
};

}  // namespace starling
