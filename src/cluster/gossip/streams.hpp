/// Delivers deltas to each live peer: sends this node's versions, retransmits them, and sends acks.
///
/// It owns one `Stream` for each peer, and their timers. What is published, and when, is decided by
/// `Publisher`.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "base/effects.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/delta_cache.hpp"
#include "gossip/delta_pager.hpp"
#include "gossip/gossip_counts.hpp"
#include "gossip/origin_table.hpp"
#include "gossip/outbox.hpp"
#include "gossip/store.hpp"
#include "gossip/stream.hpp"
#include "membership/membership.hpp"
#include "wire/messages.hpp"

namespace starling {

class Streams {
 public:
  static constexpr std::size_t in_flight_packets_max = 256;
  using Map = std::map<OriginId, Stream>;

  /// All must outlive this.
  Streams(OriginId self, const GossipStore& store, const Membership& membership, const OriginTable& origins,
          const DeltaPager& pager, Outbox& outbox, GossipCounts& counts)
      : self_(self),
        store_(store),
        membership_(membership),
        origins_(origins),
        outbox_(outbox),
        counts_(counts),
        delta_cache_(pager, self) {}

  /// Null if the peer has no stream.
  Stream* find(OriginId peer) {
    const auto found = streams_.find(peer);
    return found == streams_.end() ? nullptr : &found->second;
  }
  const Stream* find(OriginId peer) const { return const_cast<Streams*>(this)->find(peer); }
  Map& all() { return streams_; }
  const Map& all() const { return streams_; }
  std::size_t size() const { return streams_.size(); }
  bool empty() const { return streams_.empty(); }

  /// Call when this node's own log, or a published count in it, has changed.
  void on_log_changed() { delta_cache_.on_changed(); }
  /// Sends a flush, which has published the versions above `before`.
  void push(Stream& stream, Peer& peer, Purpose purpose, Version before, Instant now, Effects& effects);
  /// Sends the versions that were not sent to the peer yet. Those above `before` are new.
  void send_new(Stream& stream, const Peer& peer, Purpose purpose, Version before, Instant now,
                Effects& effects);
  /// Sends every peer all that it has not acknowledged, as urgent.
  void resend_unacked(Instant now, Effects& effects);
  /// Addresses a delta of any origin to the peer, and sends it once.
  void send_delta(wire::Delta& delta, const Peer& peer, Purpose purpose, Effects& effects);
  /// The same for all live peers.
  void broadcast(wire::Delta& delta, Purpose purpose, Effects& effects);

  void on_ack(Stream& stream, const Peer& peer, Version ack, Instant now, Effects& effects);
  void arm_retransmission(Stream& stream, const Peer& peer, Instant now);
  /// Call after a deadline of the stream has moved.
  void watch(OriginId origin, Stream& stream);
  /// Sends the acks and retransmissions that are due.
  void on_tick(Instant now, Effects& effects);
  Instant next_deadline() const { return watched_.empty() ? never : watched_.begin()->first; }

 private:
  static constexpr std::size_t catch_up_packets_min = 32;  ///< the least window for a peer that is far behind
  /// Each packet to such a peer needs two cached deltas: the attempt to fit everything into one packet, and
  /// the page.
  static_assert(DeltaCache::remembered_max > 2 * catch_up_packets_min);

  void tell(DeltaCache::Told& told, Stream& stream, const Peer& peer, Purpose purpose, Effects& effects);
  bool has_counts_for_export(const wire::Delta& delta) const;
  void send_ack(Stream& stream, const Peer& peer, Effects& effects);

  OriginId self_;
  const GossipStore& store_;
  const Membership& membership_;
  const OriginTable& origins_;
  Outbox& outbox_;
  GossipCounts& counts_;
  DeltaCache delta_cache_;
  Map streams_;  // of live peers
  // Deadlines of streams; those of former peers stay for at most 2 s.
  std::set<std::pair<Instant, OriginId>> watched_;
  wire::Delta delta_;  // scratch
};

}  // namespace starling
