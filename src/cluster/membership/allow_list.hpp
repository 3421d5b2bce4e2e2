/// Decides whose heartbeats a node reads if they have no seal.
///
/// Without a key, only its address shows that a sender belongs to the cluster. The rule: a node listens only
/// to those that it talks to. These are the addresses that DNS lists or a peer names.
///
/// The hard case is a machine with several addresses, whose packets come from one that nobody lists. It is
/// admitted when it echoes a clock that this node has sent to an admitted address. If both machines are like
/// that, each refuses the other's first heartbeat. So a node echoes the last refused clock to the listed
/// addresses that have never answered. Only a node that really is at such an address receives that echo.
#pragma once

#include <cstdint>
#include <optional>

#include "membership/address_book.hpp"
#include "membership/own_addresses.hpp"
#include "membership/peer_table.hpp"
#include "wire/messages.hpp"

namespace starling {

class AllowList {
 public:
  /// All references must outlive this.
  AllowList(OriginId self, const PeerTable& peers, const AddressBook& addresses,
            const OwnAddresses& own_addresses)
      : self_(self), peers_(peers), addresses_(addresses), own_addresses_(own_addresses) {}

  /// False if the heartbeat is refused. Then its clock is kept for `echo_refused`.
  bool admit(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now);

  /// Call for a heartbeat to an address from which none has ever come.
  void echo_refused(Instant now, wire::Heartbeat& out) const;

 private:
  struct Refused {
    OriginId sender;
    std::uint64_t sent_ns = 0;
    Instant at;
  };

  bool answers_own_heartbeat(const Candidate* source, const wire::Heartbeat& heartbeat) const;

  OriginId self_;
  const PeerTable& peers_;
  const AddressBook& addresses_;
  const OwnAddresses& own_addresses_;
  std::optional<Refused> last_refused_;
};

}  // namespace starling
