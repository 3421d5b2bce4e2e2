/// Writes counts for a later run of this node. They are the same deltas that nodes send, so there is one
/// format, and merging them cannot count anything twice.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

#include "base/ids.hpp"
#include "base/slice.hpp"
#include "gossip/origin_table.hpp"
#include "gossip/store.hpp"
#include "wire/codec.hpp"
#include "wire/messages.hpp"

namespace starling {

class DeltaSaver {
 public:
  /// Both must outlive this.
  DeltaSaver(OriginId self, const GossipStore& store, OriginTable& origins)
      : self_(self), store_(store), origins_(origins) {}

  /// Receives datagrams, as this node would send them.
  using Write = std::function<void(std::span<const std::byte>)>;
  /// Writes the counts of all origins that are new since the last call, as plain deltas that claim nothing,
  /// as far as `GossipStore::is_saved` wants them. Returns false if the slice is over before
  /// all are written: call it again.
  bool save(wire::Encoder& plain, Slice& slice, const Write& write);
  /// The next calls write everything again.
  void save_anew();

 private:
  OriginId self_;
  const GossipStore& store_;
  OriginTable& origins_;
  std::size_t save_next_ = 0;  // row of the origin table that `save` continues with
  wire::Delta delta_;          // scratch
};

}  // namespace starling
