// Finds out which of the listed addresses belong to the same machine.
//
// A machine may be listed by addresses from which its packets never come, because Linux chooses the source of
// a datagram by the route. Examples are a second address, a name that /etc/hosts maps to 127.0.1.1 on its own
// machine, and the IPv6 half of a dual-stack node. Each would count as a node that never answers. There are
// three sources of information:
//
// - **Clocks.** Each of our heartbeats has its own clock value. One that comes back to us was sent to an
//   address of ours. One that a peer echoes was sent to an address of that peer.
// - **The kernel.** An address that can be bound on this machine belongs to it, even if this node does not
//   listen there.
// - **The peer itself.** Over IPv4 it reports which listed IPv6 addresses belong to its machine according to
//   its kernel, and vice versa. This helps nodes that cannot reach these addresses, such as a machine without
//   IPv6.
//
// All of this counts less than a heartbeat from the address itself. Where one has come from, nothing here
// changes anything. So an address cannot be taken from a node that has sent from it.
#include "membership/membership.hpp"

namespace starling {
namespace {

/// Addresses that refer to another machine on each machine that uses them.
bool means_this_machine_only(const Address& address) {
  const bool is_link_local =
      !address.is_v4() && address.bytes[0] == 0xfe && (address.bytes[1] & 0xc0) == 0x80;
  return address.is_loopback() || is_link_local;
}

}  // namespace

void Membership::on_own_heartbeat(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now) {
  const Candidate* at_source = addresses_.find(from);
  const bool went_to_source = at_source != nullptr && at_source->has_sent(heartbeat.sent_ns);
  const Endpoint* went_to = went_to_source ? &from : greetings_.find(heartbeat.sent_ns);
  Candidate* candidate = went_to == nullptr ? nullptr : addresses_.find(*went_to);
  // If a live peer is at that address, an attacker may have redirected the heartbeat back to us.
  if (candidate != nullptr && !is_occupied(*candidate, *went_to, now)) set_self(*candidate, true);
}

bool Membership::on_indirect_answer(const wire::Heartbeat& heartbeat) {
  const Endpoint* went_to = greetings_.find(heartbeat.echo_ns);
  Candidate* reached = went_to == nullptr ? nullptr : addresses_.find(*went_to);
  if (reached == nullptr || reached->was_heard()) return false;
  set_self(*reached, false);
  set_origin(*reached, heartbeat.sender);
  reached->unanswered_count = 0;
  return true;
}

/// Lists only addresses of the other IP family. For the same family peers have echoes, which need no trust.
void Membership::list_own_addresses(const Endpoint& to, wire::Heartbeat& out) const {
  for (const Endpoint& endpoint : own_listed_)
    if (endpoint.address.is_v4() != to.address.is_v4() && out.own.size() < wire::own_addresses_max)
      out.own.push_back(endpoint);
}

void Membership::on_own_addresses_of(const Endpoint& from, const wire::Heartbeat& heartbeat) {
  for (const Endpoint& endpoint : heartbeat.own) {
    if (endpoint.address.is_v4() == from.address.is_v4()) continue;
    Candidate* candidate = addresses_.find(endpoint);
    if (candidate == nullptr || !candidate->in_dns || candidate->is_own() || candidate->was_heard()) continue;
    if (!means_this_machine_only(endpoint.address)) set_origin(*candidate, heartbeat.sender);
  }
}

void Membership::set_own(std::span<const Endpoint> own) {
  own_listed_.clear();
  for (auto& [endpoint, candidate] : addresses_.all()) candidate.is_local = false;
  for (const Endpoint& endpoint : own) {
    Candidate* candidate = addresses_.find(endpoint);
    if (candidate == nullptr || !candidate->in_dns) continue;
    candidate->is_local = true;
    if (!means_this_machine_only(endpoint.address)) own_listed_.push_back(endpoint);
  }
}

}  // namespace starling
