/// Gives all nodes all clues (`secret_callers.hpp`), so that each answers an operator from its own memory,
/// also when the node that saw a caller is gone.
///
/// A node pushes its new clues to all live peers, without acks. Its heartbeats say where its book ends. A
/// peer that has not read up to there asks for the rest, page by page and of one node at a time. That covers
/// lost packets, joining nodes and the clues of dead nodes. A question has the digest of the asker's book,
/// and between equal books no clue is sent. A cluster without secrets sends nothing.
#pragma once

#include <cstdint>
#include <map>

#include "base/effects.hpp"
#include "base/result.hpp"
#include "gossip/gossip.hpp"
#include "limiter/clue_book.hpp"
#include "membership/membership.hpp"
#include "wire/codec.hpp"

namespace starling {

class ClueExchange {
 public:
  /// Between two pushes, so that new callers share packets.
  static constexpr Duration push_interval = std::chrono::milliseconds(20);
  static constexpr std::size_t pages_per_push_max = 32;
  static constexpr std::size_t rows_per_page_max = 4096;  ///< that are read to fill it
  static constexpr Duration answer_awaited_for = std::chrono::milliseconds(500);

  /// All referenced objects must outlive this one.
  ClueExchange(OriginId self, ClueBook& book, const Membership& membership, Gossip& gossip)
      : self_(self), book_(book), membership_(membership), gossip_(gossip) {}

  void compose(wire::Heartbeat& heartbeat) const { heartbeat.clues = book_.end() + 1; }
  /// Asks a peer that has more, unless an answer is awaited. Call it after the heartbeat of `peer`.
  void on_heartbeat(const Peer& peer, Instant now, Effects& effects);
  /// Errors (state unchanged): unknown_sender.
  Result<void> on_page(const wire::Names& message, const wire::CluePage& page, const Address& from,
                       Instant now, Effects& effects);

  /// Sends what is new. Call it at `next_deadline`, and before a name leaves this node.
  void push(Instant now, Effects& effects);
  Instant next_deadline() const { return pushed_ < book_.own_end() ? next_push_ : never; }

  /// Writes the clues that are new since the last call and still needed. Reads about `rows_max` of them, and
  /// returns false if there are more.
  bool save(wire::Encoder& encoder, std::size_t rows_max, WallTime wall, const Gossip::Write& write);
  void save_anew() { saved_ = 0; }
  void take(const wire::CluePage& page);

 private:
  struct Reading {
    ClueBook::Position at = 0;
    /// It has reached the end once. Only then may a push move it: pushes leave out the clues of third nodes.
    bool has_caught_up = false;
  };

  template <class Wanted>
  wire::CluePage page_from(ClueBook::Position from, const Wanted& wanted) const;
  bool ask_if_behind(const Peer& peer, Instant now, Effects& effects);
  void send(const Peer& peer, const wire::CluePage& page, Instant now, Effects& effects);

  OriginId self_;
  ClueBook& book_;
  const Membership& membership_;
  Gossip& gossip_;
  std::map<OriginId, Reading> readings_;  // of the books of peers
  OriginId asked_;
  Instant awaited_until_{};
  ClueBook::Position pushed_ = 0;
  Instant next_push_{};
  ClueBook::Position saved_ = 0;
};

}  // namespace starling
