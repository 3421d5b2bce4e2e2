/// Cuts a publish log into deltas: packets that fit a datagram and state exactly which versions they cover.
///
/// A delta for the range (from, to] promises that it holds every counter of this origin whose newest version
/// is in that range and whose window is still live. There are two ways to cut one:
/// - *Newest* starts at the newest entry and goes back as far as the packet size and `from_min` allow. It
///   carries the new entries and fills the remaining space with entries that are not acknowledged yet. So the
///   next packet repairs most losses, without a timer.
/// - *Page* starts at `from` and takes as many entries as fit. It serves peers that are far behind.
#pragma once

#include "gossip/publish_log.hpp"
#include "gossip/store.hpp"
#include "wire/messages.hpp"

namespace starling {

class DeltaPager {
 public:
  explicit DeltaPager(const GossipStore& store) : store_(store) {}

  struct Range {
    Version from_min;  ///< the receiver holds all versions up to here
    Version sent;      ///< all versions up to here were sent at least once; in [from_min, to]
    Version to;        ///< the newest version in the log
  };

  /// Fills `from`, `to` and `entries` with the newest entries. False (nothing useful filled) if more than one
  /// packet is needed to cover (sent, to].
  bool fill_newest(const PublishLog& log, OriginIndex origin, const Range& range, wire::Delta& out) const;

  /// Fills `from`, `to` and `entries` with the first entries after `from`, none above `to_max`.
  void fill_page(const PublishLog& log, OriginIndex origin, Version from, Version to_max,
                 wire::Delta& out) const;

 private:
  /// Maximum number of repeated entries per packet: a packet full of known entries costs more than the loss
  /// that it repairs.
  static constexpr std::size_t repeats_max = 16;

  const GossipStore& store_;
};

}  // namespace starling
