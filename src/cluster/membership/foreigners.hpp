/// Decides which nodes of other installations (`installation.hpp`) may become peers.
#pragma once

#include "base/time.hpp"
#include "membership/address_book.hpp"
#include "membership/census.hpp"
#include "membership/installation.hpp"
#include "membership/peer_table.hpp"
#include "wire/messages.hpp"

namespace starling {

class Foreigners {
 public:
  Foreigners(Installation own, const PeerTable& peers) : own_(own), peers_(peers) {}

  /// Notes whether the sender is a foreigner. True if it may become a peer. Invalidates `census` if the
  /// address begins or ceases to count as a node.
  bool lets_in(Candidate& from, const wire::Heartbeat& heartbeat, bool is_proven, Instant now,
               Census& census) const;
  /// True if the foreigner at this address was turned away and is accepted now. It is then greeted at once.
  bool relents(Candidate& at, Instant now) const;
  /// What a heartbeat to this address says about its node.
  wire::Welcome welcome_for(const Candidate& to, Instant now) const;

 private:
  bool accepts(const Candidate& at, Instant now) const;

  Installation own_;
  const PeerTable& peers_;
};

}  // namespace starling
