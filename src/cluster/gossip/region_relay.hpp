/// Sends new counts once to each far region instead of once to each node there: that traffic is paid for.
///
/// One node there, the relay, gets the deltas as usual and passes them on. For the others they are only
/// recorded as sent, and acknowledged by their heartbeats. So what a relay loses is sent again directly, and
/// a relay that does not acknowledge is replaced. Counts for far regions also wait for each other, for a
/// sixteenth of the time that they will be on their way.
#pragma once

#include "base/effects.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/outbox.hpp"
#include "gossip/streams.hpp"
#include "membership/membership.hpp"
#include "wire/messages.hpp"

namespace starling {

class RegionRelay {
 public:
  /// All must outlive this.
  RegionRelay(OriginId self, const Membership& membership, Streams& streams, Outbox& outbox)
      : self_(self), membership_(membership), streams_(streams), outbox_(outbox) {}

  /// Decides whether the peer gets the versions after `before` with its region.
  bool waits_for_relay(Stream& stream, const Peer& peer, Version before, Purpose purpose, Instant now);
  /// From now on no peer waits, because this node shuts down.
  void begin_leave() { leaving_ = true; }
  /// Sends the versions that have waited, if they are due.
  void push_to_regions(Instant now, Effects& effects);
  Instant next_deadline() const { return far_.at; }

  /// This node is the relay: it sends the delta to the other nodes of its region.
  void pass_on(const wire::Delta& delta, Instant now, Effects& effects);

 private:
  OriginId self_;
  const Membership& membership_;
  Streams& streams_;
  Outbox& outbox_;
  struct FarPush {
    Instant at = never;
    Version before;  ///< the last version that does not wait
    bool is_urgent = false;
    Instant last_at{};
  } far_;
  bool leaving_ = false;
};

}  // namespace starling
