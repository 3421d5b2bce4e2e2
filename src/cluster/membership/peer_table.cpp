#include "membership/peer_table.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace starling {
namespace {

/// A longer pause between two ticks means that this process was stopped, and could not receive packets.
constexpr Duration own_pause_min = std::chrono::seconds(1);

}  // namespace

Peer& PeerTable::add(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now, Effects& effects) {
  Peer& peer = peers_[heartbeat.sender];
  peer.origin = heartbeat.sender;
  peer.heartbeat = from;
  peer.name = heartbeat.name;
  peer.installation = heartbeat.installation;
  peer.first_alive = now;
  peer.state_since = now;

  count_live_change(true);
  census_.invalidate();
  effects.notify(notice_about(peer, Notice::Kind::peer_alive));
  return peer;
}

OriginId PeerTable::give_address_to(OriginId origin, Candidate& address, const Endpoint& at, Instant now,
                                    Effects& effects) {
  const OriginId former = std::exchange(address.tenant, origin);
  census_.invalidate_if(former != origin);
  if (former == OriginId{} || former == origin) return {};

  // The other addresses of the former peer may belong to the new one too, so they are tried again now.
  for (auto& [endpoint, candidate] : addresses_.all()) {
    if (candidate.origin != former || candidate.was_heard()) continue;
    candidate.next_heartbeat = now;
    candidate.unanswered_count = 0;
  }

  // Two processes cannot share an address, so the former one has ended, unless it has moved.
  Peer* replaced = find(former);
  const bool was_still_there = replaced != nullptr && replaced->live() && replaced->heartbeat == at;
  if (!was_still_there) return {};
  set_state(*replaced, PeerState::dead, now, effects);
  return former;
}

void PeerTable::mark_alive(Peer& peer, Instant now, Effects& effects) {
  peer.has_sent_leave = false;
  set_state(peer, PeerState::alive, now, effects);
}

void PeerTable::mark_left(Peer& peer, Instant now, Effects& effects) {
  peer.has_sent_leave = true;
  set_state(peer, PeerState::left, now, effects);
}

void PeerTable::on_reported_left(const Endpoint& at, Instant now, Effects& effects) {
  const Candidate* address = addresses_.find(at);
  Peer* peer = address == nullptr ? nullptr : find(address->origin);
  if (peer == nullptr || peer->state != PeerState::dead) return;

  // Its LEAVE messages to this node may have been lost. But while this node still gets heartbeats from the
  // address, that counts more than what others say.
  const bool is_silent = now - address->heard_at > timeouts(*peer).suspect;
  if (is_silent) set_state(*peer, PeerState::left, now, effects);
}

void PeerTable::on_sign_of_life(OriginId origin, const Address& from, Instant now, Effects& effects) {
  Peer* peer = find(origin);
  if (peer == nullptr || !peer->live() || !speaks_from(origin, from)) return;

  // A delta does not say when it was written, so old ones could keep a dead peer alive for ever.
  const bool has_recent_heartbeat = now - peer->last_word <= late_word_lasts;
  if (!has_recent_heartbeat) return;

  peer->last_heard = now;
  set_state(*peer, PeerState::alive, now, effects);
}

void PeerTable::on_tick(Instant now, Effects& effects) {
  forgive_own_pause(now);
  last_tick_ = now;

  for (auto& [origin, peer] : peers_)
    if (peer.live()) detect_failure(peer, now, effects);

  std::erase_if(peers_, [&](const auto& item) {
    if (!may_forget(item.second, now)) return false;
    effects.notify(notice_about(item.second, Notice::Kind::peer_forgotten));
    census_.invalidate();
    return true;
  });
}

bool PeerTable::speaks_from(OriginId origin, const Address& from) const {
  const Peer* peer = find(origin);
  if (peer != nullptr && peer->heartbeat.address == from) return true;
  return addresses_.heard_at(from, origin, peer != nullptr);
}

void PeerTable::set_state(Peer& peer, PeerState state, Instant now, Effects& effects) {
  if (peer.state == state) return;

  const bool was_live = peer.live();
  peer.state = state;
  peer.state_since = now;
  if (peer.live() != was_live) count_live_change(peer.live());
  census_.invalidate();

  constexpr std::array kinds{Notice::Kind::peer_alive, Notice::Kind::peer_suspect, Notice::Kind::peer_dead,
                             Notice::Kind::peer_left};
  effects.notify(notice_about(peer, kinds[static_cast<std::size_t>(state)]));
}

void PeerTable::count_live_change(bool has_become_live) {
  live_count_ = has_become_live ? live_count_ + 1 : live_count_ - 1;
  ++live_changes_;
  nodes_most_ = std::max(nodes_most_, nodes_count());
}

/// After this process was stopped, every peer seems to be silent, although its packets may be waiting unread.
/// So no peer is declared dead before there was time to ask it for an answer.
void PeerTable::forgive_own_pause(Instant now) {
  if (now - last_tick_ < own_pause_min) return;
  for (auto& [origin, peer] : peers_)
    if (peer.live()) peer.vouched_at = std::max(peer.vouched_at, now - timeouts(peer).suspect);
}

void PeerTable::detect_failure(Peer& peer, Instant now, Effects& effects) {
  const Patience timeout = timeouts(peer);
  peer.hears_us = now - peer.last_answer <= timeout.dead;

  // A peer whose packets still reach other nodes stays suspect: only its link to this node is broken.
  const bool is_silent_everywhere = now - peer.last_sign() > timeout.dead;
  const bool is_silent_here = now - peer.last_heard > timeout.suspect;
  if (is_silent_everywhere) {
    set_state(peer, PeerState::dead, now, effects);
  } else if (is_silent_here) {
    set_state(peer, PeerState::suspect, now, effects);
  }
}

bool PeerTable::may_forget(const Peer& peer, Instant now) const {
  if (peer.live() || now - peer.state_since < options_.forget_after) return false;

  // The address that the peer has used is the likely one. But DNS may list the peer by another address.
  const auto lists_peer = [&](const Candidate& address) {
    return address.in_dns && address.origin == peer.origin;
  };
  const Candidate* used = addresses_.find(peer.heartbeat);
  if (used != nullptr && lists_peer(*used)) return false;
  return std::ranges::none_of(addresses_.all(), [&](const auto& item) { return lists_peer(item.second); });
}

}  // namespace starling
