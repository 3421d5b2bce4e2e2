/// Why no node answers at an address, as far as that is known.
///
/// A silent address may be a node behind a partition, which admits hits. So it keeps its part of a limit
/// under `when_isolated: share`. But DNS also lists pods that have ended or never start. Two signs tell these
/// from a partition: the node has said that it leaves, or its machine answers that the port is closed. A node
/// that starts later sees neither, so its peers tell it (`wire::Vacancy`).
///
/// All of this ends when a heartbeat from the address arrives, here or at a peer.
#pragma once

#include <chrono>

#include "base/time.hpp"

namespace starling {

class Absence {
 public:
  /// Longer than DNS lists a deleted pod, whose address has fallen silent.
  static constexpr Duration refusal_lasts = std::chrono::seconds(60);
  /// Time for a handshake or a refusal.
  static constexpr Duration awaited_for = std::chrono::seconds(1);

  /// DNS has begun to list the address while this node runs.
  void on_listed(Instant now) { awaited_until_ = now + awaited_for; }
  void on_refused(Instant now) { refused_until_ = now + refusal_lasts; }
  void on_told_refusal(Instant now) { told_until_ = now + refusal_lasts; }
  void on_told_left() { has_left_ = true; }
  /// Returns true if that has changed something.
  bool on_heard(Instant now) {
    if (!has_left_ && !refuses()) return false;
    *this = {};
    on_listed(now);
    return true;
  }
  /// Ends what is over. Returns true if that has changed something.
  bool tend(Instant now) {
    bool has_ended = false;
    for (Instant* until : {&awaited_until_, &refused_until_, &told_until_}) {
      if (*until == Instant{} || now < *until) continue;
      *until = {};
      has_ended = true;
    }
    return has_ended;
  }

  /// According to a peer.
  bool has_left() const { return has_left_; }
  bool refuses() const { return refuses_this_node() || told_until_ != Instant{}; }
  /// Only this is passed on. Otherwise peers would tell each other for ever.
  bool refuses_this_node() const { return refused_until_ != Instant{}; }
  bool is_awaited() const { return awaited_until_ != Instant{}; }

 private:
  bool has_left_ = false;
  Instant awaited_until_{};
  Instant refused_until_{};
  Instant told_until_{};
};

}  // namespace starling
