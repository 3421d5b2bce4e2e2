/// Caches the deltas (packets) that publish this node's own counts, so that each is cut and encoded once for
/// all peers.
///
/// All peers that have acknowledged the same version need the same packet. Only the recipient and the ack in
/// it differ. So each delta is cached under the arguments given to the pager, until the publish log changes.
/// In a full mesh a flush then costs one walk over the counters and one copy per peer, not one walk per peer.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "gossip/delta_pager.hpp"
#include "wire/codec.hpp"
#include "wire/messages.hpp"

namespace starling {

class DeltaCache {
 public:
  /// Maximum number of cached deltas; when it is reached, the cache starts over. One round of a catch-up and
  /// one part of a periodic flush need fewer. Each takes about 4 KB, allocated when first needed.
  static constexpr std::size_t remembered_max = 66;

  DeltaCache(const DeltaPager& pager, OriginId self) : pager_(pager), self_(self) {}

  struct Told {
    wire::Delta delta;  ///< complete except for recipient, ack and `patient`
    bool fits = true;   ///< false: more than one packet is needed, and `delta` is unusable

   private:
    friend class DeltaCache;
    bool newest = false;
    Version from_min;
    Version sent;
    Version to;
    bool is_prepared = false;
    bool prepared_patient = false;
    wire::PreparedDelta prepared;
  };

  /// The functions of DeltaPager with these names, cached. The result is valid until the next call.
  Told& newest(const PublishLog& log, const DeltaPager::Range& range);
  Told& page(const PublishLog& log, Version from, Version to_max);

  std::span<const std::byte> encode(Told& told, wire::Encoder& encoder, OriginId recipient, Version ack,
                                    bool patient) const;

  /// Call when the own log, or a published count in it, has changed: empties the cache.
  void on_changed() { count_ = 0; }

 private:
  Told* find(bool newest, Version from_min, Version sent, Version to);
  Told& add(bool newest, Version from_min, Version sent, Version to);

  const DeltaPager& pager_;
  OriginId self_;
  std::vector<Told> told_;
  std::size_t count_ = 0;  // elements of `told_` in use
  std::size_t next_ = 0;   // where the next search starts: peers need the same deltas in the same order
};

}  // namespace starling
