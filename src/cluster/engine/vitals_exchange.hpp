/// Asks peers how they are doing (`starling nodes`), and so finds out whether the sync port is open.
///
/// Heartbeats prove only the heartbeat port. Without these questions a closed sync port shows only when
/// counts are missing, which is too late. So one peer after the other is asked, one a second. All are asked
/// while an operator looks or an answer is missing, each at most twice a second.
///
/// Question and answer are the same message, so an answer is about as large as its question. Only live peers
/// at proven addresses get one. Peers of versions that do not know the message are not asked.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/effects.hpp"
#include "base/result.hpp"
#include "gossip/outbox.hpp"
#include "membership/membership.hpp"

namespace starling {

class VitalsExchange {
 public:
  static constexpr Duration ask_again_after = std::chrono::milliseconds(500);

  struct Known {
    std::optional<wire::NodeFigures> figures;
    Instant received_at{};
    Instant next_question{};
    std::uint32_t unanswered_count = 0;  ///< questions since its last answer
  };

  VitalsExchange(OriginId self, const Membership& membership, Outbox& outbox)
      : self_(self), membership_(membership), outbox_(outbox) {}

  /// Call this once a second, with what peers are told from now on.
  void tend(wire::NodeFigures own, Instant now, Effects& effects);
  void ask_all(Instant now, Effects& effects);
  /// Errors (state unchanged): unknown_sender.
  Result<void> on_vitals(const wire::Vitals& vitals, const Address& from, Instant now, Effects& effects);

  /// Null: nothing was exchanged with this peer since it became alive.
  const Known* find(OriginId origin) const;

 private:
  void ask(const Peer& peer, Instant now, Effects& effects);
  void send(const Peer& peer, bool wants_answer, Effects& effects);

  OriginId self_;
  const Membership& membership_;
  Outbox& outbox_;
  wire::NodeFigures own_;
  std::map<OriginId, Known> known_;  // at most `peers_max`
  OriginId asked_last_;
};

}  // namespace starling
