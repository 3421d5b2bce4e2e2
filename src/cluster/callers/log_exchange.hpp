/// Copies a log of rows to all nodes and to the saved file. So each node answers an operator from its own
/// memory, also when the node that saw a caller is gone. The logs are the clues (`clue_pages.hpp`) and the
/// roster (`roster_pages.hpp`).
///
/// A node pushes its own new rows to its peers, without acks. Its heartbeats say where its log ends. A peer
/// that has not read up to there asks for the rest, of one node at a time and in turn. That covers lost
/// packets, joining nodes and the rows of dead nodes. A question has the digest of the asker's log, and
/// between equal logs no row is sent. While all logs are empty, nothing is sent.
///
/// An answer has the rows of third nodes too, so reading all peers would bring each row once for each of
/// them. Therefore a push of the roster has the sender's digest. If that equals the receiver's, the two
/// *agree*: the receiver has all that the sender has, and need not ask. Pushes that cross make digests differ
/// for a moment, so a node waits for the next agreement before it asks, unless it has missed a push.
///
/// Pages that the egress limit holds back wait. They go on when the periodic flush would, and after it,
/// because counts matter more.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/effects.hpp"
#include "base/result.hpp"
#include "callers/clue_pages.hpp"
#include "callers/roster_pages.hpp"
#include "gossip/gossip.hpp"
#include "gossip/outbox.hpp"
#include "membership/membership.hpp"
#include "wire/codec.hpp"

namespace starling {

/// `Pages` converts between the rows of one log and the pages that datagrams carry.
template <class Pages>
class LogExchange {
 public:
  using Page = typename Pages::Page;

  /// Between two pushes, so that new callers share packets.
  static constexpr Duration push_interval = std::chrono::milliseconds(20);
  static constexpr std::size_t datagrams_per_push_max = 64;  ///< but at least one to each peer
  static constexpr std::size_t pages_per_answer_min = 16;    ///< more for a far peer
  static constexpr Duration answer_awaited_for = std::chrono::milliseconds(500);
  /// Before the next peer is read. That one has mostly the same rows.
  static constexpr Duration pause_after_reading = std::chrono::milliseconds(100);
  /// How long a peer is not asked after an agreement. With more peers, more pushes cross.
  static constexpr Duration patience_per_peer = std::chrono::milliseconds(100);
  static constexpr Duration patience_max = std::chrono::seconds(3);

  /// All referenced objects must outlive this one.
  LogExchange(OriginId self, Pages pages, const Membership& membership, Outbox& outbox)
      : self_(self), pages_(pages), membership_(membership), outbox_(outbox) {}

  /// What this node's heartbeats say about the log. A node that keeps no such log says 0.
  std::uint64_t announcement() const { return pages_.log().end() + 1; }
  /// Asks a peer that has more, unless an answer is awaited.
  void on_heartbeat(const Peer& peer, std::uint64_t announced, Instant now, Effects& effects);
  /// Errors (state unchanged): unknown_sender.
  Result<void> on_page(const wire::Names& message, const Page& page, const Address& from, Instant now,
                       WallTime wall, Effects& effects);

  /// Only a ready node waits for agreements. The others have no time to lose.
  void set_ready(bool is_ready) { is_ready_ = is_ready; }

  /// True if this node has read the log of a peer that has joined, or those of all peers.
  bool joined() const;
  /// Reads the peers' logs from their beginning, for rows that were refused.
  void read_anew() {
    for (auto& [origin, reading] : readings_) reading = {.end = reading.end, .first_end = reading.end};
  }
  /// True if a part of this peer's log has arrived, or if it has none.
  bool has_read_from(OriginId peer) const {
    const auto found = readings_.find(peer);
    return found == readings_.end() || found->second.at > 0 || found->second.end == 0;
  }
  /// Grows while this node reads rows that a peer had when they met.
  std::uint64_t steps_count() const { return steps_count_; }

  /// Call it at `next_deadline`, after `Gossip::on_tick`.
  void on_tick(Instant now, Effects& effects);
  /// Sends what is new, without waiting for `push_interval`.
  void push(Instant now, Effects& effects);
  /// From now on `datagrams_per_push_max` applies to each peer. For a node that is about to stop.
  void hurry() { is_hurried_ = true; }
  bool has_pushed_all() const { return pushed_ >= pages_.log().own_end(); }
  Instant next_deadline() const { return std::min(has_pushed_all() ? never : next_push_, next_answer_); }

  /// Writes the rows that are new since the last call. False if the slice is over before all are written.
  bool save(wire::Encoder& encoder, Slice& slice, WallTime wall, const Gossip::Write& write);
  void save_anew() { saved_ = 0; }
  void restore(const Page& page, WallTime wall) { pages_.take(page, wall); }

 private:
  using Position = std::uint64_t;
  using Role = typename Page::Role;
  /// Of the log of a peer.
  struct Reading {
    Position at = 0;
    Position end = 0;
    Position first_end = 0;
    bool has_caught_up = false;  // answers have reached the end once
    Position pushed_to = 0;
    Instant patient_until{};
  };
  /// To the last question of a peer.
  struct Answer {
    Position sent_to = 0;
    std::size_t pages_left = 0;
  };

  /// 0 if the log needs no agreements.
  std::uint64_t digest_to_tell() const { return Pages::push_counts_as_read ? 0 : pages_.log().digest(); }
  /// True if the page shows that this node has all rows before its end. Call it after taking the page.
  bool note_agreement(Reading& reading, const Page& page, Instant now);
  bool ask_if_behind(OriginId origin, const Reading& reading, Instant now, Effects& effects);
  void answer(const Peer& peer, const Page& question, Instant now, Effects& effects);
  /// Sends pages while the egress limit has room for `priority`.
  void continue_answer(const Peer& peer, Answer& open, Purpose priority, Instant now, Effects& effects);
  void send(const Peer& peer, const Page& page, Effects& effects);
  wire::Names message_of(const Page& page, OriginId recipient) const;

  OriginId self_;
  Pages pages_;
  const Membership& membership_;
  Outbox& outbox_;
  std::map<OriginId, Reading> readings_;  // of the peers that keep this log
  OriginId asked_;                        // last
  Position asked_from_ = 0;
  Instant next_question_{};
  std::uint64_t steps_count_ = 0;
  std::map<OriginId, Answer> answers_;
  Instant next_answer_ = never;
  Position pushed_ = 0;
  Instant next_push_{};
  bool is_ready_ = false;
  bool is_hurried_ = false;
  Position saved_ = 0;
};

}  // namespace starling
