/// Decides when each address gets its next heartbeat, and whether that heartbeat asks for an answer.
///
/// A live peer gets one in each heartbeat interval. An address that does not answer gets them less and less
/// often, because it may belong to an uninvolved host. An address that this node is waiting for gets them
/// every few milliseconds, for a limited number of tries.
#pragma once

#include <chrono>
#include <vector>

#include "base/random.hpp"
#include "membership/address_book.hpp"
#include "membership/peer_table.hpp"
#include "wire/messages.hpp"

namespace starling {

class HeartbeatSchedule {
 public:
  /// Minimum time between two immediate answers to one address, so that forged heartbeats cause few packets.
  static constexpr Duration reply_interval_min = std::chrono::milliseconds(50);

  /// All references must outlive this. `is_interval_configured`: the operator has chosen the interval.
  HeartbeatSchedule(const PeerTable& peers, AddressBook& addresses, Random& random,
                    bool is_interval_configured)
      : peers_(peers),
        addresses_(addresses),
        random_(random),
        is_interval_configured_(is_interval_configured) {}

  Instant next_tick() const { return next_tick_; }
  /// Adds the addresses that are due for a heartbeat to `due`, and plans the next tick.
  void on_tick(Instant now, std::vector<Endpoint>& due);
  /// Call when there may be new addresses.
  void tick_soon(Instant now);
  /// Until `end`, listed addresses without a live peer are tried as fast as they may answer.
  void hurry_until(Instant end, Instant now);
  /// Call with the state of this node whenever it writes a heartbeat.
  void set_own_state(wire::NodeState state) { is_joining_ = state == wire::NodeState::joining; }

  /// True if the sender of this heartbeat may get an answer now, outside the schedule.
  static bool may_reply(const Candidate& source, const wire::Heartbeat& heartbeat, Instant now);
  /// Call for each heartbeat to this address, whether it was due or is an answer.
  static void on_sent(Candidate& destination, Instant now);
  /// True if a heartbeat to this address should ask for an immediate answer.
  bool wants_answer(const Candidate& destination, Instant now) const;
  /// True if this heartbeat to the peer should list addresses and holdings. In a large cluster most do not
  /// (`quiet_link.hpp`). A result of true plans the next list.
  bool take_turn_for_lists(Peer& recipient, Instant now);

 private:
  bool is_due(const Candidate& candidate, Duration interval, Instant now) const;
  bool is_hurried(const Candidate& candidate, Instant now) const;
  bool is_quiet(const Peer& peer, Instant now) const;
  bool is_joining_slow_cluster() const;
  Duration pause_after(const Endpoint& at, const Candidate& candidate, Duration interval) const;
  Duration tick_length(Duration interval, Instant now) const;

  const PeerTable& peers_;
  AddressBook& addresses_;
  Random& random_;
  bool is_interval_configured_;
  bool is_joining_ = false;
  Instant next_tick_{};
  Instant hurried_until_{};
  Endpoint resume_at_;  // the first address that the last tick had to leave out
};

}  // namespace starling
