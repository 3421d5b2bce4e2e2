#include "membership/own_addresses.hpp"

namespace starling {
namespace {

/// Addresses that refer to another machine on each machine that uses them.
bool means_this_machine_only(const Address& address) {
  const bool is_link_local =
      !address.is_v4() && address.bytes[0] == 0xfe && (address.bytes[1] & 0xc0) == 0x80;
  return address.is_loopback() || is_link_local;
}

}  // namespace

const Endpoint* OwnAddresses::destination_of(const Endpoint& from, const wire::Heartbeat& heartbeat) const {
  const Candidate* at_source = addresses_.find(from);
  const bool went_to_source = at_source != nullptr && at_source->has_sent(heartbeat.sent_ns);
  return went_to_source ? &from : greetings_.find(heartbeat.sent_ns);
}

bool OwnAddresses::on_indirect_answer(const wire::Heartbeat& heartbeat) {
  const Endpoint* went_to = greetings_.find(heartbeat.echo_ns);
  Candidate* reached = went_to == nullptr ? nullptr : addresses_.find(*went_to);
  if (reached == nullptr || reached->was_heard()) return false;
  census_.set_self(*reached, false);
  census_.set_origin(*reached, heartbeat.sender);
  reached->unanswered_count = 0;
  return true;
}

/// Lists only addresses of the other IP family. For the same family peers have echoes, which need no trust.
void OwnAddresses::list_own_addresses(const Endpoint& to, wire::Heartbeat& out) const {
  for (const Endpoint& endpoint : own_listed_)
    if (endpoint.address.is_v4() != to.address.is_v4() && out.own.size() < wire::own_addresses_max)
      out.own.push_back(endpoint);
}

void OwnAddresses::on_own_addresses_of(const Endpoint& from, const wire::Heartbeat& heartbeat) {
  const Instant sender_came_at = addresses_.find(from)->origin_since;
  for (const Endpoint& endpoint : heartbeat.own) {
    if (endpoint.address.is_v4() == from.address.is_v4()) continue;
    Candidate* candidate = addresses_.find(endpoint);
    if (candidate == nullptr || !candidate->in_dns || candidate->is_own()) continue;

    // A broken address must not stay with a run that has ended, as a missing member. But a node that lives,
    // or has sent from there during the sender's time, is another node of that machine. After a pause, the
    // packets of both runs can have the same time.
    const bool is_of_other_node =
        candidate->heard_at > sender_came_at || census_.belongs_to_live_peer(*candidate);
    if (candidate->was_heard() && is_of_other_node) continue;
    if (!means_this_machine_only(endpoint.address)) census_.set_origin(*candidate, heartbeat.sender);
  }
}

void OwnAddresses::set_own(std::span<const Endpoint> own) {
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
