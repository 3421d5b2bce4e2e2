#include "membership/handshake.hpp"

#include <algorithm>
#include <chrono>
#include <limits>

namespace starling {

Proof Handshake::judge(const Endpoint& from, Candidate& source, const wire::Heartbeat& heartbeat,
                       wire::Form form, Instant now) {
  Census& census = peers_.census();

  // A late heartbeat of a node that has been restarted must not disturb its successor.
  if (is_from_replaced_peer(from, source, heartbeat.sender, now)) return Proof::replaced;
  census.set_self(source, false);

  // A seal proves who wrote a heartbeat, but an attacker without a key can still send it to the wrong node,
  // from any address. That must not change what this node knows of the peer at that address.
  const bool may_be_redirected = form == wire::Form::sealed && heartbeat.recipient != self_;
  if (may_be_redirected && is_occupied(from, source, now)) return Proof::redirected;

  // The next heartbeat to this address echoes the sender's clock, so that the sender gets its own proof.
  source.heard_sent_ns = heartbeat.sent_ns;
  source.heard_at = now;
  source.last_vouched = now;

  const Proof proof = judge_echo(from, source, heartbeat, now);

  // Even without a proof, the address now counts as this sender's, and no longer as vacant.
  if (source.origin != heartbeat.sender) source.origin_since = now;
  census.set_origin(source, heartbeat.sender);
  census.invalidate_if(source.absence.on_heard(now));

  const bool is_welcome = foreigners_.lets_in(source, heartbeat, proof == Proof::complete, now, census);
  return is_welcome ? proof : Proof::foreign;
}

Proof Handshake::judge_echo(const Endpoint& from, const Candidate& source, const wire::Heartbeat& heartbeat,
                            Instant now) {
  if (heartbeat.recipient != self_) return Proof::first_contact;

  // An attacker could hold a heartbeat back until its sender is dead, or invent an echo.
  const bool was_never_sent = heartbeat.echo_ns > last_clock_ns_;
  if (was_never_sent) return Proof::untimely;
  const bool is_old = heartbeat.echo_ns != 0 && now - written_at(heartbeat) > late_word_lasts;
  if (is_old) return Proof::untimely;

  if (source.has_sent(heartbeat.echo_ns)) return Proof::complete;

  // If the clock went to another address, that address is recorded as the sender's too.
  const bool went_elsewhere = own_addresses_.on_indirect_answer(heartbeat);
  if (!went_elsewhere) return Proof::unknown_echo;

  // The last clock that a peer has received may have gone to its second address. That is enough for a live
  // peer which sends from the address that it has proven before.
  const Peer* sender = peers_.find(heartbeat.sender);
  const bool has_proven_before = sender != nullptr && sender->live() && sender->heartbeat == from;
  return has_proven_before ? Proof::complete : Proof::other_address;
}

bool Handshake::is_from_replaced_peer(const Endpoint& from, const Candidate& source, OriginId sender,
                                      Instant now) const {
  const Peer* former = peers_.find(sender);
  if (former == nullptr || former->live()) return false;

  const Peer* occupant = peers_.find(source.origin);
  if (occupant == nullptr || !occupant->live() || occupant->heartbeat != from) return false;

  // If the occupant has fallen silent, its only heartbeat may have been forged, and the former peer is real.
  return now - occupant->last_heard < false_word_lasts;
}

bool Handshake::is_occupied(const Endpoint& at, const Candidate& address, Instant now) const {
  const Peer* occupant = peers_.find(address.origin);
  if (occupant == nullptr || !occupant->live() || occupant->heartbeat != at) return false;
  return now - occupant->last_heard <= peers_.timeouts(*occupant).suspect;
}

void Handshake::on_own_heartbeat(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now) {
  const Endpoint* went_to = own_addresses_.destination_of(from, heartbeat);
  Candidate* address = went_to == nullptr ? nullptr : addresses_.find(*went_to);
  if (address == nullptr) return;

  // If a live peer is at that address, an attacker may have sent the heartbeat back to this node.
  if (!is_occupied(*went_to, *address, now)) peers_.census().set_self(*address, true);
}

std::uint64_t Handshake::next_clock(Instant now) {
  last_clock_ns_ = std::max(last_clock_ns_ + 1, static_cast<std::uint64_t>(now.time_since_epoch().count()));
  return last_clock_ns_;
}

void Handshake::address_to(const Endpoint& to, Candidate& destination, Instant now, wire::Heartbeat& out) {
  destination.sent.remember(out.sent_ns);

  // Any node may be at an address from which no heartbeat has come. So this heartbeat names no recipient, and
  // whoever gets it answers at once.
  if (!destination.was_heard()) {
    own_addresses_.on_greeted(out.sent_ns, to);
    return;
  }
  out.recipient = destination.origin;

  // The recipient subtracts the time for which its clock was held here, to get the round trip.
  const auto held_us =
      std::chrono::duration_cast<std::chrono::microseconds>(now - destination.heard_at).count();
  if (held_us > std::numeric_limits<std::uint32_t>::max()) return;
  out.echo_ns = destination.heard_sent_ns;
  out.echo_held_us = static_cast<std::uint32_t>(held_us);
}

Instant Handshake::written_at(const wire::Heartbeat& heartbeat) {
  return Instant(Duration(static_cast<std::int64_t>(heartbeat.echo_ns))) +
         std::chrono::microseconds(heartbeat.echo_held_us);
}

}  // namespace starling
