/// Sends this node's counts to every live peer, and makes sure that they arrive.
///
/// Counters are G-counters, so a lost, repeated or late packet never makes a count wrong; it only costs time.
/// Each origin (one run of a node process) numbers its publications; the numbers are its *versions*. A delta
/// states "these are all counts of origin O that were published in (from, to]". The receiver merges the
/// entries in any order, and raises its watermark for O if the delta begins at or below it. Acks are
/// exchanged between each pair of peers and have a constant size.
///
/// - New counts go directly to every peer, and the sooner the nearer their limit is (`publisher.hpp`).
/// - Free space in a packet repeats entries that are not acknowledged (`delta_pager.hpp`). What stays
///   unacknowledged for a retransmission timeout is sent again from the peer's watermark (`streams.hpp`).
/// - When there is more to send than allowed, less important packets wait (`egress.hpp`), and
///   flushes grow (`flush_pace.hpp`).
/// - A joining node (ack 0) is simply a peer that is far behind: it is sent everything, at the pace of its
///   acks (`transfer_window.hpp`). `catch_up.hpp` tells when it has all.
/// - Heartbeats carry a rotating slice of (origin, watermark). A node that sees that a peer holds more of an
///   origin pulls the difference from that peer, if the origin itself cannot deliver it: because it is dead,
///   has left, or is behind a broken link (`repair.hpp`).
///
/// The hard case is a gap. A delta that begins above the watermark is merged, because its counts are true.
/// But the watermark does not move until the gap is closed, so the sender keeps repeating from below the gap.
///
/// Source: van Renesse et al., "Efficient reconciliation and flow control for anti-entropy protocols"
/// (Scuttlebutt); RFC 6298 for the timeout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/effects.hpp"
#include "base/random.hpp"
#include "gossip/catch_up.hpp"
#include "gossip/delta_pager.hpp"
#include "gossip/delta_saver.hpp"
#include "gossip/gossip_counts.hpp"
#include "gossip/long_windows.hpp"
#include "gossip/origin_table.hpp"
#include "gossip/outbox.hpp"
#include "gossip/publisher.hpp"
#include "gossip/region_relay.hpp"
#include "gossip/repair.hpp"
#include "gossip/store.hpp"
#include "gossip/streams.hpp"
#include "gossip/succession.hpp"
#include "membership/membership.hpp"

namespace starling {

class Gossip {
 public:
  static constexpr std::size_t in_flight_packets_max = Streams::in_flight_packets_max;

  struct Options {
    OriginId self;
    std::uint64_t cluster_tag = 0;
    wire::Sealer* sealer = nullptr;  ///< seals everything that this node sends; see wire::Encoder
    PublishQueue::Options queue;
    std::uint64_t egress_bytes_per_s = egress_bytes_per_s_default;
    SyncMode sync_mode = SyncMode::adaptive;
  };

  Gossip(Options options, GossipStore& store, Membership& membership, Random& random);

  /// Prefetches the memory that `on_admitted` will read.
  void prefetch(CounterRow counter) const { publisher_.queue().prefetch(counter); }
  /// Call after this node has admitted hits in `counter`.
  void on_admitted(CounterRow counter, const Publisher::Unpublished& hits, Instant now) {
    publisher_.on_admitted(counter, hits, now);
  }

  /// Merges a delta. Counts are accepted from any sender. What the sender claims (its ack, and that the range
  /// is complete) is accepted only from an address that the sender has proven. A sender that is not a peer
  /// yet is believed only about its own counts. A repeated packet (`is_repeated`) is never believed.
  /// Errors: table_full, window_out_of_range (all other entries were merged); from_self, bad_field (state
  /// unchanged).
  Result<void> on_delta(const wire::Delta& delta, const Address& from, bool is_repeated, Instant now,
                        Effects& effects);
  /// False if `on_delta` will refuse all its counts, so that nothing should be evicted for them.
  bool may_merge(const wire::Delta& delta) const;
  /// Sends the requested counts of an origin to the peer that asks for them.
  /// Errors (state unchanged): unknown_sender, also for the origin of a known peer from another address.
  Result<void> on_pull(const wire::Pull& pull, const Address& from, Instant now, Effects& effects) {
    return repair_.on_pull(pull, from, now, effects);
  }
  /// Call after membership has accepted the heartbeat.
  void on_heartbeat(const Membership::Heard& heard, const wire::Heartbeat& heartbeat, Instant now,
                    Effects& effects);
  /// Removes the share of `origin`, published at `version`, because the counter's window is over.
  void forget(CounterRow counter, OriginIndex origin, Version version);

  /// Adds the fields of gossip to a heartbeat for `to`: version, ack and, for a live peer, a slice of the
  /// holdings.
  void compose(OriginId to, Instant now, wire::Heartbeat& heartbeat);

  void on_tick(Instant now, Effects& effects);
  Instant next_deadline() const;
  /// The part of `on_tick` that cannot wait: urgent counts, acks and retransmissions. Not the periodic flush.
  void send_urgent(Instant now, Effects& effects);
  Instant next_urgent() const;

  /// Sends all that is held back now.
  void send_everything(Instant now, Effects& effects) { publisher_.flush_everything(now, effects); }
  /// This node shuts down: publishes everything, and from now on each hit at once.
  void begin_leave(Instant now, Effects& effects);
  /// True if every live peer that receives our packets has acknowledged everything that we published. The
  /// remaining peers get it from these.
  bool everything_acked() const;
  bool is_acked_by(OriginId peer) const;

  const CatchUp& catch_up() const { return catch_up_; }
  /// Decides under which origin this node counts in long windows.
  void finish_join(Instant now);

  using Write = DeltaSaver::Write;
  /// See `DeltaSaver`.
  bool save(wire::Encoder& plain, Slice& slice, const Write& write) {
    return saver_.save(plain, slice, write);
  }
  void save_anew() { saver_.save_anew(); }
  /// Takes counts that `save` has written, perhaps in an earlier run of this node.
  Result<void> restore(const wire::Delta& delta, Instant now);

  /// Rights to count under an origin (`succession.hpp`) that an earlier run has saved. This node
  /// must hold all of the origin's counts already.
  void inherit(const wire::Bequest& right) { long_windows_.inherit(right); }
  /// The rights that this node leaves behind and that no peer could take. This node must have left.
  const std::vector<wire::Bequest>& left_behind() { return long_windows_.left_behind(); }
  const Succession& succession() const { return long_windows_.succession(); }
  Duration sync_interval() const { return options_.queue.sync_interval; }
  /// The origin under which this node, or a peer, counts in long windows.
  OriginId counts_as() const { return origins_[long_windows_.continued()].id; }
  OriginId counts_as(OriginId peer) const {
    const Stream* stream = streams_.find(peer);
    return stream == nullptr || stream->counts_as == OriginId{} ? peer : stream->counts_as;
  }

  /// How far this node is behind a peer, and the peer behind this node.
  struct Lag {
    std::uint64_t missing_versions = 0;  ///< publications of the peer that this node does not hold
    std::uint64_t unacked_versions = 0;  ///< publications of this node that the peer has not acknowledged
    Duration behind{};  ///< the age of its oldest count that is due here, also if it is not published
  };
  Lag lag(const Peer& peer, Instant now) const;

  /// True if refused counts are still to be fetched.
  bool waits_for_room() const { return waits_for_room_; }
  /// Call it when the clock was corrected, so that what was refused because of its date is fetched again.
  void fetch_refused();
  /// True if this node has counts of other origins.
  bool holds_others() const { return origins_.held_count() > 0; }
  GossipSizes sizes() const;
  const GossipCounts& counts() const { return counts_; }
  std::size_t origins_count() const { return origins_.origins_count(); }
  OriginId origin_id(OriginIndex index) const { return origins_[index].id; }
  std::optional<OriginIndex> index_of(OriginId origin) const { return origins_.index_of(origin); }
  std::size_t origin_rows_count() const { return origins_.rows_count(); }
  /// Number of times that an origin got an index or lost it.
  std::uint64_t origins_changes() const { return origins_.changes_count(); }
  const OriginTable& origins() const { return origins_; }
  const Streams& streams() const { return streams_; }
  const PublishQueue& queue() const { return publisher_.queue(); }
  const LongWindows& long_windows() const { return long_windows_; }
  Outbox& outbox() { return outbox_; }
  const Outbox& outbox() const { return outbox_; }

 private:
  static constexpr std::uint32_t deltas_per_ack = 8;

  Result<void> merge(OriginIndex index, std::span<const wire::DeltaEntry> entries, Instant now,
                     bool is_urgent = false);
  static void raise_watermark(Origin& origin, const wire::Delta& delta);
  void acknowledge(Stream& stream, const wire::Delta& delta, Instant now, Effects& effects);
  /// Call before the delta is merged.
  void look_for_clash(OriginIndex index, const wire::Delta& delta, Instant now);
  void end_clash(OriginId witness, Instant now);
  static void doubt_ack(Stream& stream, Version said);
  static void doubt_watermark(Origin& origin, Version published);
  void on_holdings(const Peer& peer, const wire::Heartbeat& heartbeat, Instant now, Effects& effects);
  void tick_streams(Instant now, Effects& effects);
  void drop_stale_rows(Instant now);

  Options options_;
  GossipStore& store_;
  Membership& membership_;
  OriginTable origins_;
  CatchUp catch_up_;
  DeltaPager pager_;
  Outbox outbox_;
  GossipCounts counts_;
  Streams streams_;
  RegionRelay relay_;
  Repair repair_;
  LongWindows long_windows_;
  Publisher publisher_;
  DeltaSaver saver_;
  bool waits_for_room_ = false;
  Instant next_sweep_{};
};

}  // namespace starling
