/// Decides whether a heartbeat proves that its sender is at its source address and receives this node's
/// packets.
///
/// The source address of a UDP packet can be forged. So each heartbeat carries a value of its sender's clock
/// that no other heartbeat has, and the next heartbeat in the other direction *echoes* it. A node that gets
/// its own clock back from the address to which it sent it knows that packets pass in both directions:
///
///     A -> B   clock a1             B answers, but does not trust A yet
///     B -> A   clock b1, echo a1    A has the proof, and B becomes its peer
///     A -> B   clock a2, echo b1    B has the proof, and A becomes its peer
///
/// The handshake has no states of its own, because every later heartbeat is a proof again.
///
/// A node recognises itself by its origin (the random id of one run of the process), not by its address. If
/// one of its own heartbeats comes back, the address that it was sent to is its own (`own_addresses.hpp`).
#pragma once

#include <cstdint>

#include "membership/address_book.hpp"
#include "membership/foreigners.hpp"
#include "membership/own_addresses.hpp"
#include "membership/peer_table.hpp"
#include "wire/header.hpp"
#include "wire/messages.hpp"

namespace starling {

/// What a heartbeat shows about its sender.
enum class Proof : std::uint8_t {
  /// It echoes a recent clock that this node has sent to the sender's address.
  complete,

  // These prove nothing.
  first_contact,  ///< it does not name this run of this node as its recipient
  other_address,  ///< it echoes a clock that went to another address than the one it comes from
  unknown_echo,   ///< it echoes no clock, or one that this node no longer remembers
  untimely,       ///< its echo is so old that its sender may be dead by now, or lies in the future

  // The senders of these must not become peers.
  replaced,    ///< another node has taken over the sender's address
  redirected,  ///< it is sealed for another node, and comes from the address of a live peer
  foreign,     ///< its sender belongs to another installation of Starling (`foreigners.hpp`)
};

class Handshake {
 public:
  /// All references must outlive this.
  Handshake(OriginId self, PeerTable& peers, AddressBook& addresses, OwnAddresses& own_addresses,
            const Foreigners& foreigners)
      : self_(self),
        peers_(peers),
        addresses_(addresses),
        own_addresses_(own_addresses),
        foreigners_(foreigners) {}

  /// Judges a heartbeat of another node, and notes in `source` what the next heartbeat to `from` must echo.
  /// It changes no peer.
  Proof judge(const Endpoint& from, Candidate& source, const wire::Heartbeat& heartbeat, wire::Form form,
              Instant now);
  /// Call for a heartbeat that this node has sent itself.
  void on_own_heartbeat(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now);

  /// The clock for the next heartbeat. It is higher than all earlier ones.
  std::uint64_t next_clock(Instant now);
  /// Fills in the recipient and the echo of a heartbeat to `to`, and remembers its clock as sent there.
  void address_to(const Endpoint& to, Candidate& destination, Instant now, wire::Heartbeat& out);

  /// When the heartbeat was written, by this node's clock. It echoes a clock of this node, and says how long
  /// its sender has held that. The true time is later by as long as this node's heartbeat was on its way.
  static Instant written_at(const wire::Heartbeat& heartbeat);

 private:
  bool is_from_replaced_peer(const Endpoint& from, const Candidate& source, OriginId sender,
                             Instant now) const;
  /// True if a live peer uses this address, and its packets have arrived lately.
  bool is_occupied(const Endpoint& at, const Candidate& address, Instant now) const;
  Proof judge_echo(const Endpoint& from, const Candidate& source, const wire::Heartbeat& heartbeat,
                   Instant now);

  OriginId self_;
  PeerTable& peers_;
  AddressBook& addresses_;
  OwnAddresses& own_addresses_;
  const Foreigners& foreigners_;
  std::uint64_t last_clock_ns_ = 0;  // the newest clock that was sent
};

}  // namespace starling
