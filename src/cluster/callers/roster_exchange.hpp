/// Gives the roster to all nodes and to the saved file, so that each node lists all callers from its own
/// memory, also when the node that saw one is gone.
///
/// A node pushes its own new rows to its peers, without acks. Its heartbeats say where its roster ends. A
/// peer that has not read up to there asks for the rest, of one node at a time and in turn. That covers lost
/// packets, joining nodes and the rows of dead nodes. A question has the digest of the asker's roster, and
/// between equal rosters no row is sent. A cluster without calendar limits sends nothing.
#pragma once

#include <cstdint>
#include <map>

#include "base/effects.hpp"
#include "base/result.hpp"
#include "callers/roster.hpp"
#include "callers/secret_callers.hpp"
#include "gossip/gossip.hpp"
#include "gossip/outbox.hpp"
#include "membership/membership.hpp"
#include "wire/codec.hpp"

namespace starling {

class RosterExchange {
 public:
  /// Between two pushes, so that new callers share packets.
  static constexpr Duration push_interval = std::chrono::milliseconds(20);
  static constexpr std::size_t datagrams_per_push_max = 64;  ///< but at least one to each peer
  static constexpr std::size_t pages_per_answer_min = 16;    ///< more for a far peer
  static constexpr std::size_t rows_per_page_max = 4096;  ///< that are read to fill it
  static constexpr Duration answer_awaited_for = std::chrono::milliseconds(500);
  /// Before the next peer is read. While new callers come, digests differ, and all peers have the same rows.
  static constexpr Duration pause_after_reading = std::chrono::milliseconds(100);

  /// All referenced objects must outlive this one.
  RosterExchange(OriginId self, Roster& roster, const Membership& membership, Outbox& outbox,
                 SecretCallers& secrets)
      : self_(self), roster_(roster), membership_(membership), outbox_(outbox), secrets_(secrets) {}

  /// Asks a peer that has more, unless an answer is awaited. `told`: `Heartbeat::roster` of `peer`.
  void on_heartbeat(const Peer& peer, std::uint64_t told, Instant now, Effects& effects);
  /// Errors (state unchanged): unknown_sender.
  Result<void> on_page(const wire::Names& message, const wire::RosterPage& page, const Address& from,
                       Instant now, WallTime wall, Effects& effects);

  /// True if this node has read the roster of a peer that has joined, or those of all peers. A rolling
  /// restart stops the next node as soon as this one is ready.
  bool joined() const;
  /// Grows while this node reads rows that a peer had when they met.
  std::uint64_t steps_count() const { return steps_count_; }

  /// Sends what is new. Call it at `next_deadline`.
  void push(Instant now, Effects& effects);
  Instant next_deadline() const { return pushed_ < roster_.own_end() ? next_push_ : never; }

  /// Writes about `rows_max` of the rows that are new since the last call. False if there are more.
  bool save(wire::Encoder& encoder, std::size_t rows_max, bool with_names, const Gossip::Write& write);
  void save_anew() { saved_ = 0; }
  void take(const wire::RosterPage& page, WallTime wall);

 private:
  enum class Rows : std::uint8_t { all, own, without_names };
  /// Of the roster of a peer.
  struct Reading {
    Roster::Position at = 0;
    Roster::Position end = 0;
    Roster::Position first_end = 0;
  };

  wire::RosterPage page_from(Roster::Position from, Rows rows);
  bool ask_if_behind(OriginId origin, const Reading& reading, Instant now, Effects& effects);
  void answer(const Peer& peer, const wire::RosterPage& question, Instant now, Effects& effects);
  void send(const Peer& peer, const wire::RosterPage& page, Instant now, Effects& effects);

  OriginId self_;
  Roster& roster_;
  const Membership& membership_;
  Outbox& outbox_;
  SecretCallers& secrets_;
  std::map<OriginId, Reading> readings_;  // of the peers that have a roster
  OriginId asked_;                        // last
  Roster::Position asked_from_ = 0;
  Instant next_question_{};
  std::uint64_t steps_count_ = 0;
  Roster::Position pushed_ = 0;
  Instant next_push_{};
  Roster::Position saved_ = 0;
};

}  // namespace starling
