/// Holds the peers and detects their failures. No other class changes the state of a peer.
///
/// A *sign of life* is a new heartbeat or delta from the peer's own address. These are all changes of state:
///
/// - unknown -> alive: a heartbeat proves its address (`handshake.hpp`).
/// - alive -> suspect: this node has had no sign of life for 0.8 s.
/// - suspect -> alive: a sign of life arrives.
/// - alive, suspect -> dead: neither this node nor the peers that it asks have had one for 2.8 s.
/// - alive, suspect -> dead: another origin proves the same address.
/// - any -> left: it says that it leaves. For a dead peer, it is enough that another peer says so.
/// - dead, left -> alive: a new heartbeat proves its address again.
/// - dead, left -> unknown: a minute has passed, and DNS does not list it.
///
/// An alive or suspect peer is *live*: it gets this node's counts, and counts as a node of the cluster.
/// Both timeouts are longer where heartbeats are rarer (`patience_at`).
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/effects.hpp"
#include "membership/address_book.hpp"
#include "membership/census.hpp"
#include "membership/heartbeat_interval.hpp"
#include "membership/peer.hpp"
#include "wire/messages.hpp"

namespace starling {

inline constexpr std::size_t peers_max = 1024;

class PeerTable {
 public:
  struct Options {
    OriginId self;
    HeartbeatInterval interval;
    Duration forget_after{};  ///< how long a peer that is not live stays in the table
  };

  /// `addresses` must outlive this.
  PeerTable(Options options, AddressBook& addresses)
      : options_(options), addresses_(addresses), census_(options.self, peers_, addresses) {}
  PeerTable(const PeerTable&) = delete;  // `census_` refers to it
  PeerTable& operator=(const PeerTable&) = delete;

  // Changes of state. Each one is reported to `effects`, for the log.

  /// Adds the sender of a heartbeat from `from` as an alive peer. The table must have room, and lack the
  /// sender.
  Peer& add(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now, Effects& effects);
  /// Records `origin` as the only peer at this address. If another live peer used the address, that one is
  /// declared dead and its origin is returned. Otherwise the result is 0.
  OriginId give_address_to(OriginId origin, Candidate& address, const Endpoint& at, Instant now,
                           Effects& effects);
  /// The peer has sent a new heartbeat that proves its address.
  void mark_alive(Peer& peer, Instant now, Effects& effects);
  /// The peer has sent a LEAVE message.
  void mark_left(Peer& peer, Instant now, Effects& effects);
  /// Another peer reports that the node at this address has left.
  void on_reported_left(const Endpoint& at, Instant now, Effects& effects);
  /// A new heartbeat or delta of `origin` has arrived. That ends a suspicion, but revives no dead peer.
  void on_sign_of_life(OriginId origin, const Address& from, Instant now, Effects& effects);
  /// Declares silent peers suspect or dead, and removes those that have been gone for long.
  void on_tick(Instant now, Effects& effects);

  // Queries.

  Peer* find(OriginId origin) { return find_peer(peers_, origin); }
  const Peer* find(OriginId origin) const { return find_peer(peers_, origin); }
  /// Callers may update what they know of a peer, but not its `state`.
  PeerMap& all() { return peers_; }
  const PeerMap& all() const { return peers_; }
  Census& census() { return census_; }
  const Census& census() const { return census_; }

  /// True if a packet of `origin` may come from `from`. For a peer, these are the addresses that it has
  /// proven (two, if it is dual stack). For any other node, it is the address from which its heartbeats come.
  bool speaks_from(OriginId origin, const Address& from) const;
  /// Live nodes, this one included.
  std::uint32_t nodes_count() const { return live_count_ + 1; }
  /// The highest `nodes_count` so far.
  std::uint32_t nodes_most() const { return nodes_most_; }
  /// Number of times that a peer became live or ceased to be.
  std::uint64_t live_changes() const { return live_changes_; }
  bool is_large() const { return nodes_count() >= options_.interval.large_nodes_min; }
  Duration heartbeat_interval() const { return options_.interval.with_nodes(nodes_count()); }
  /// How long this peer may be silent.
  Patience timeouts(const Peer& peer) const { return peer.patience(heartbeat_interval()); }

 private:
  void set_state(Peer& peer, PeerState state, Instant now, Effects& effects);
  void count_live_change(bool has_become_live);
  void forgive_own_pause(Instant now);
  void detect_failure(Peer& peer, Instant now, Effects& effects);
  bool may_forget(const Peer& peer, Instant now) const;

  Options options_;
  AddressBook& addresses_;
  PeerMap peers_;
  Census census_;
  std::uint32_t live_count_ = 0;
  std::uint32_t nodes_most_ = 1;
  std::uint64_t live_changes_ = 0;
  Instant last_tick_{};
};

/// A notice for the log about this peer.
inline Notice notice_about(const Peer& peer, Notice::Kind kind) {
  return Notice{.kind = kind, .peer = peer.origin, .endpoint = peer.heartbeat, .name = peer.name};
}

}  // namespace starling
