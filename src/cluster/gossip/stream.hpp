/// The state between this node and one peer: our versions on their way to it, its acks, and our acks to it.
///
/// Acks of periodic deltas wait for the next heartbeat. A packet for each would be a large part of all
/// packets.
#pragma once

#include <cstdint>
#include <deque>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/lag_watch.hpp"
#include "gossip/transfer_window.hpp"

namespace starling {

struct Stream {
  // Sending.
  Version acked;  ///< the peer holds our versions up to here
  Version sent;   ///< everything up to here has been sent at least once; >= acked
  struct InFlight {
    Version to;
    bool patient = false;  ///< the peer acknowledges it with a heartbeat
  };
  std::deque<InFlight> in_flight;     ///< deltas not acked, oldest first; at most `in_flight_packets_max`
  std::uint32_t ack_regressions = 0;  ///< heartbeats in a row that acked the same, and less than `acked`
  Version ack_said;                   ///< the ack in the last heartbeat
  TransferWindow window;              ///< while the peer is far behind
  Instant retransmit_at = never;
  std::uint32_t timeouts = 0;    ///< in a row, without any progress
  bool waits_for_relay = false;  ///< new counts come with the next push to far regions
  bool is_relay = false;         ///< during that push: the peer passes them on
  bool has_roster = false;       ///< so the peer takes counts that are only kept for the export of usage

  // Receiving.
  std::uint32_t deltas_to_ack = 0;
  Instant ack_at = never;
  /// A packet to the peer carries our ack.
  void on_acked() {
    deltas_to_ack = 0;
    ack_at = never;
  }
  LagWatch lag;
  LagWatch continued_lag;  ///< of the origin `counts_as`

  Instant watched = never;  ///< when this stream is checked next; at or before each deadline above

  wire::Heirship heirship = wire::Heirship::unknown;
  OriginId counts_as;      ///< the origin that it continues; 0: none
  Version continued_held;  ///< how much it holds of the origin that this node continues

  std::size_t holdings_next = 0;  ///< row of the origin table that the next slice for it starts with
};

}  // namespace starling
