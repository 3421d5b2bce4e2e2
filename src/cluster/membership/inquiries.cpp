#include "membership/inquiries.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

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

void Inquiries::ask_about_the_silent(Instant now, Duration own_interval, std::vector<Question>& due) {
  auto next = peers_.lower_bound(inquire_next_);
  for (std::size_t tried = 0; tried < peers_.size(); ++tried) {
    if (next == peers_.end()) next = peers_.begin();
    Peer& peer = (next++)->second;
    if (!peer.live() || peer.next_inquiry > now ||
        now - peer.last_sign() <= peer.patience(own_interval).suspect)
      continue;
    if (due.size() + witnesses_per_inquiry > inquiries_per_tick_max) {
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
void Inquiries::ask_others(const Peer& missed, Instant now, std::vector<Question>& due) {
  const std::size_t first = due.size();
  std::uint64_t seen = 0;
  for (const auto& [origin, peer] : peers_) {
    if (&peer == &missed || peer.state != PeerState::alive || !peer.hears_us) continue;
    const Question question{
        .to = peer.heartbeat,
        .inquiry = {.sender = self_,
                    .recipient = origin,
                    .origin = missed.origin,
                    .sent_ns = static_cast<std::uint64_t>(now.time_since_epoch().count())}};
    const std::uint64_t slot = random_.below(++seen);
    if (due.size() < first + witnesses_per_inquiry) {
      due.push_back(question);
    } else if (slot < witnesses_per_inquiry) {
      due[first + slot] = question;
    }
  }
  // If there are fewer peers, they are asked more than once, because a packet may be lost.
  for (std::size_t i = first; seen != 0 && due.size() < first + witnesses_per_inquiry; ++i)
    due.push_back(due[i]);
}

const Peer* Inquiries::live_peer_at(const Endpoint& from, OriginId origin) const {
  const Peer* peer = find_peer(peers_, origin);
  if (peer == nullptr || !peer->live()) return nullptr;
  if (peer->heartbeat == from) return peer;
  // The peer may have a second address, and use it towards us.
  const Candidate* candidate = addresses_.find(from);
  return candidate != nullptr && candidate->proven && candidate->origin == origin ? peer : nullptr;
}

Result<std::optional<wire::Witness>> Inquiries::on_inquiry(const Endpoint& from, const wire::Inquiry& inquiry,
                                                           Instant now, Duration own_interval) const {
  if (inquiry.recipient != self_ || live_peer_at(from, inquiry.sender) == nullptr)
    return fail(ErrorCode::unknown_sender);
  const Peer* missed = find_peer(peers_, inquiry.origin);
  if (missed == nullptr || !missed->live()) return std::nullopt;
  const Duration silent = now - missed->last_heard;
  if (silent > missed->patience(own_interval).suspect) return std::nullopt;  // this node misses it too
  return wire::Witness{
      .sender = self_,
      .recipient = inquiry.sender,
      .origin = inquiry.origin,
      .echo_ns = inquiry.sent_ns,
      .heard_us = static_cast<std::uint32_t>(std::chrono::duration_cast<microseconds>(silent).count())};
}

Result<void> Inquiries::on_witness(const Endpoint& from, const wire::Witness& witness) {
  if (witness.recipient != self_ || live_peer_at(from, witness.sender) == nullptr)
    return fail(ErrorCode::unknown_sender);
  Peer* missed = find_peer(peers_, witness.origin);
  if (missed == nullptr || !missed->live() || !missed->inquiries.contains(witness.echo_ns)) return {};
  const Instant asked{Duration(static_cast<std::int64_t>(witness.echo_ns))};
  missed->vouched_at = std::max(missed->vouched_at, asked - microseconds(witness.heard_us));
  return {};
}

}  // namespace starling
