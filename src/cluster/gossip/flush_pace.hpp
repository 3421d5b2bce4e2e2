/// Bounds how often a node flushes to its peers, so that batches grow under load.
///
/// A packet costs about as much CPU as thirty counts in it, at the sender and at the receiver. The egress
/// limit counts bytes, so it bounds only full packets. This bounds the others: a flush ends with one such
/// packet for each peer. All nodes do the same, so a node receives no more of them than it may send.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.hpp"

namespace starling {

class FlushPace {
 public:
  static constexpr int packets_per_s = 8000;
  /// So many flushes to all peers are not delayed. One caller reaches its limit in fewer.
  static constexpr int burst_flushes = 64;

  /// A flush has gone to `reached_count` of `peers_count` peers.
  void on_flush(std::size_t reached_count, std::size_t peers_count, Instant now) {
    constexpr Duration per_packet = Duration(std::chrono::seconds(1)) / packets_per_s;
    next_ = std::max(next_, now - per_packet * burst_flushes * static_cast<int>(peers_count)) +
            per_packet * static_cast<int>(reached_count);
  }
  /// The earliest time of the next one.
  Instant next() const { return next_; }

 private:
  Instant next_ = Instant::min();
};

}  // namespace starling
