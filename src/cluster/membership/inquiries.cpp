// Checks a silent peer before it is declared dead: asks it for an answer, and asks other peers whether its
// packets arrive there.
//
// Every node sends heartbeats to every other node. So the peers that are asked need not ping the missing one
// first, as in SWIM: they know when its last packet arrived. This takes two packets instead of four, so at
// 20 % packet loss it succeeds in 64 % of the tries instead of 41 %. A peer is declared dead only if five
// rounds of one direct and three indirect questions bring no sign of life. For a live peer that happens less
// than once in 10^8 silences.
//
// This cannot keep a dead peer alive. A peer reports only packets that it has received itself, never what it
// was told. Their age is counted back from our question, not from the answer, so a delay on the way makes the
// sign of life older, never younger.
#include <algorithm>

#include "membership/membership.hpp"

namespace starling {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr Duration inquiry_interval = milliseconds(250);
constexpr std::size_t witnesses_per_inquiry = 3;
/// Maximum per tick. When half of a large cluster falls silent at once, the rest is asked about in the next
/// ticks.
constexpr std::size_t inquiries_per_tick_max = 96;

}  // namespace

void Membership::ask_about_the_silent(Instant now, Due& due) {
  auto next = peers_.lower_bound(inquire_next_);
  for (std::size_t tried = 0; tried < peers_.size(); ++tried) {
    if (next == peers_.end()) next = peers_.begin();
    Peer& peer = (next++)->second;
    if (!peer.live() || peer.next_inquiry > now || now - peer.last_sign() <= patience(peer).suspect) continue;
    if (due.inquiries.size() + witnesses_per_inquiry > inquiries_per_tick_max) {
      inquire_next_ = peer.origin;
      return;
    }
    peer.next_inquiry = now + inquiry_interval;
    // Its heartbeat is sent now, and asks for an answer.
    if (Candidate* candidate = addresses_.find(peer.heartbeat)) candidate->next_heartbeat = now;
    peer.inquiries.remember(static_cast<std::uint64_t>(now.time_since_epoch().count()));
    ask_others(peer, now, due);
  }
}

/// Asks three random peers among those with which packets pass in both directions (reservoir sampling: each
/// is equally likely).
void Membership::ask_others(const Peer& missed, Instant now, Due& due) {
  const std::size_t first = due.inquiries.size();
  std::uint64_t seen = 0;
  for (const auto& [origin, peer] : peers_) {
    if (&peer == &missed || peer.state != PeerState::alive || !peer.hears_us) continue;
    const Due::Question question{
        .to = peer.heartbeat,
        .inquiry = {.sender = options_.self,
                    .recipient = origin,
                    .origin = missed.origin,
                    .sent_ns = static_cast<std::uint64_t>(now.time_since_epoch().count())}};
    const std::uint64_t slot = random_.below(++seen);
    if (due.inquiries.size() < first + witnesses_per_inquiry) {
      due.inquiries.push_back(question);
    } else if (slot < witnesses_per_inquiry) {
      due.inquiries[first + slot] = question;
    }
  }
  // If there are fewer peers, they are asked more than once, because a packet may be lost.
  for (std::size_t i = first; seen != 0 && due.inquiries.size() < first + witnesses_per_inquiry; ++i)
    due.inquiries.push_back(due.inquiries[i]);
}

const Peer* Membership::live_peer_at(const Endpoint& from, OriginId origin) const {
  const Peer* peer = find(origin);
  if (peer == nullptr || !peer->live()) return nullptr;
  if (peer->heartbeat == from) return peer;
  // The peer may have a second address, and use it towards us.
  const Candidate* candidate = addresses_.find(from);
  return candidate != nullptr && candidate->proven && candidate->origin == origin ? peer : nullptr;
}

Result<std::optional<wire::Witness>> Membership::on_inquiry(const Endpoint& from,
                                                            const wire::Inquiry& inquiry, Instant now) const {
  if (inquiry.recipient != options_.self || live_peer_at(from, inquiry.sender) == nullptr)
    return fail(ErrorCode::unknown_sender);
  const Peer* missed = find(inquiry.origin);
  if (missed == nullptr || !missed->live()) return std::nullopt;
  const Duration silent = now - missed->last_heard;
  if (silent > patience(*missed).suspect) return std::nullopt;  // this node misses it too
  return wire::Witness{
      .sender = options_.self,
      .recipient = inquiry.sender,
      .origin = inquiry.origin,
      .echo_ns = inquiry.sent_ns,
      .heard_us = static_cast<std::uint32_t>(std::chrono::duration_cast<microseconds>(silent).count())};
}

Result<void> Membership::on_witness(const Endpoint& from, const wire::Witness& witness) {
  if (witness.recipient != options_.self || live_peer_at(from, witness.sender) == nullptr)
    return fail(ErrorCode::unknown_sender);
  Peer* missed = find(witness.origin);
  if (missed == nullptr || !missed->live() || !missed->inquiries.contains(witness.echo_ns)) return {};
  const Instant asked{Duration(static_cast<std::int64_t>(witness.echo_ns))};
  missed->vouched_at = std::max(missed->vouched_at, asked - microseconds(witness.heard_us));
  return {};
}

}  // namespace starling
