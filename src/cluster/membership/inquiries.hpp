/// Checks a silent peer before it is declared dead: asks it for an answer, and asks other peers whether its
/// packets arrive there.
///
/// Every node sends heartbeats to every other node. So the peers that are asked need not ping the missing one
/// first, as in SWIM: they know when its last packet arrived. This takes two packets instead of four, so at
/// 20 % packet loss it succeeds in 64 % of the tries instead of 41 %. A peer is declared dead only if five
/// rounds of one direct and three indirect questions bring no sign of life. For a live peer that happens less
/// than once in 10^8 silences.
///
/// This cannot keep a dead peer alive. A peer reports only packets that it has received itself, never what it
/// was told. Their age is counted back from our question, not from the answer, so a delay on the way makes
/// the sign of life older, never younger.
#pragma once

#include <optional>
#include <vector>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/random.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "membership/address_book.hpp"
#include "membership/peer.hpp"
#include "wire/messages.hpp"

namespace starling {

class Inquiries {
 public:
  struct Question {
    Endpoint to;
    wire::Inquiry inquiry;
  };

  /// All must outlive this.
  Inquiries(OriginId self, PeerMap& peers, AddressBook& addresses, Random& random)
      : self_(self), peers_(peers), addresses_(addresses), random_(random) {}

  /// Adds the questions that are due. `own_interval`: see `Peer::patience`.
  void ask_about_the_silent(Instant now, Duration own_interval, std::vector<Question>& due);
  /// The functions of `Membership` with these names explain them.
  Result<std::optional<wire::Witness>> on_inquiry(const Endpoint& from, const wire::Inquiry& inquiry,
                                                  Instant now, Duration own_interval) const;
  Result<void> on_witness(const Endpoint& from, const wire::Witness& witness);

 private:
  void ask_others(const Peer& missed, Instant now, std::vector<Question>& due);
  const Peer* live_peer_at(const Endpoint& from, OriginId origin) const;

  OriginId self_;
  PeerMap& peers_;
  AddressBook& addresses_;
  Random& random_;
  // The first silent peer that the last tick left out, because it had reached the maximum number of
  // inquiries. The next tick begins there.
  OriginId inquire_next_;
};

}  // namespace starling
