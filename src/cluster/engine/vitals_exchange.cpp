#include "engine/vitals_exchange.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void VitalsExchange::tend(wire::NodeFigures own, Instant now, Effects& effects) {
  own_ = std::move(own);
  std::erase_if(known_, [&](const auto& item) {
    const Peer* peer = membership_.find(item.first);
    return peer == nullptr || !peer->can_answer();
  });
  // Whether one peer is silent or all of them tells where the port is closed.
  if (std::any_of(known_.begin(), known_.end(),
                  [](const auto& item) { return item.second.unanswered_count > 0; }))
    return ask_all(now, effects);
  if (const Peer* next = membership_.next_to_ask(asked_last_)) {
    asked_last_ = next->origin;
    ask(*next, now, effects);
  }
}

void VitalsExchange::ask_all(Instant now, Effects& effects) {
  for (const auto& [origin, peer] : membership_.peers())
    if (peer.can_answer()) ask(peer, now, effects);
}

void VitalsExchange::ask(const Peer& peer, Instant now, Effects& effects) {
  Known& known = known_[peer.origin];
  if (now < known.next_question) return;
  known.next_question = now + ask_again_after;
  ++known.unanswered_count;
  send(peer, true, effects);
}

void VitalsExchange::send(const Peer& peer, bool wants_answer, Effects& effects) {
  // Like a heartbeat it never waits for the egress limit: a busy node would look like a closed port.
  outbox_.send(
      wire::Vitals{.sender = self_, .recipient = peer.origin, .wants_answer = wants_answer, .figures = own_},
      peer.sync, Purpose::heartbeat, effects);
}

Result<void> VitalsExchange::on_vitals(const wire::Vitals& vitals, const Address& from, Instant now,
                                       Effects& effects) {
  const Peer* peer = membership_.live_sender(vitals.sender, vitals.recipient, from);
  if (peer == nullptr) return fail(ErrorCode::unknown_sender);
  if (vitals.wants_answer) send(*peer, false, effects);
  // A program that drives an engine by itself never calls `tend`, which removes rows.
  if (known_.size() >= peers_max && !known_.contains(vitals.sender)) return {};
  Known& known = known_[vitals.sender];
  if (vitals.figures != wire::NodeFigures{}) known.figures = vitals.figures;
  known.received_at = now;
  if (!vitals.wants_answer) known.unanswered_count = 0;
  return {};
}

const VitalsExchange::Known* VitalsExchange::find(OriginId origin) const {
  const auto found = known_.find(origin);
  return found == known_.end() ? nullptr : &found->second;
}

}  // namespace starling
