/// Finds out in which region this node is, without any setting: its region is the peers that are near.
///
/// A region's number comes from the lowest origin in it. Nodes may disagree, as they do for a moment when
/// that origin changes. That costs packets and no counts, because each peer still acknowledges for itself.
#pragma once

#include <cstdint>

#include "base/ids.hpp"
#include "membership/address_book.hpp"
#include "membership/census.hpp"
#include "membership/peer.hpp"

namespace starling {

class OwnRegion {
 public:
  explicit OwnRegion(OriginId self) : self_(self) {}

  /// `nodes_count`: the live nodes, this one included.
  void update(const PeerMap& peers, const AddressBook& addresses, const Census& census,
              std::uint32_t nodes_count);

  /// 0: no live peer is far.
  std::uint32_t number() const { return number_; }
  /// True if this region reaches no other one, and has at most half of the nodes.
  bool is_cut_off() const { return is_cut_off_; }

 private:
  OriginId self_;
  std::uint32_t number_ = 0;
  bool is_cut_off_ = false;
};

}  // namespace starling
