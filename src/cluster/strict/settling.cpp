#include "strict/settling.hpp"

#include <algorithm>

#include "gossip/rendezvous.hpp"
#include "membership/heartbeat_interval.hpp"
#include "strict/claim_sender.hpp"

namespace starling {

constexpr Duration settling_interval = std::chrono::milliseconds(100);

void Settling::on_voters(Instant now) {
  awaited_.clear();
  published_.reset();

  view_ = rendezvous_mix(self().value);
  for (const Voters::Voter& voter : voters_.all()) {
    view_ += rendezvous_mix(voter.origin.value);
    awaited_.push_back({.peer = voter.origin, .since = now});
  }
}

void Settling::on_probe(OriginId peer, Instant now) {
  if (view_ == 0) return;
  std::erase_if(awaited_, [&](const Awaited& each) { return each.peer == peer; });
  awaited_.push_back({.peer = peer, .since = now});
}

bool Settling::is_settled() {
  const OriginTable& origins = gossip_.origins();
  std::erase_if(awaited_, [&](const Awaited& each) {
    return each.answer && origins.held_of(each.peer) >= each.answer->own &&
           origins.held_of(each.answer->counts_as) >= each.answer->continued;
  });
  return awaited_.empty();
}

void Settling::ask(Instant now, Effects& effects) {
  if (now < asked_at_ + settling_interval || is_settled() || !gossip_.outbox().may_send(Purpose::claim, now))
    return;
  asked_at_ = now;

  for (const Awaited& each : awaited_) {
    if (each.answer) continue;
    const wire::Claim question{
        .sender = self(), .recipient = each.peer, .sent_ns = ns_of(now), .view = view_};
    gossip_.outbox().send(question, voters_.address_of(*voters_.find(each.peer)), Purpose::claim, effects);
  }
}

void Settling::ask_ahead(Duration heartbeat_interval, Instant now, Effects& effects) {
  // A question and its answer are two packets for each pair of nodes. So a large cluster pauses between its
  // rounds, unless a refused short claim needs one.
  const bool is_large = voters_.all().size() + 1 >= HeartbeatInterval::slow_nodes_min;
  if (!is_large || now >= asked_at_ + 5 * heartbeat_interval) ask(now, effects);
}

void Settling::on_message(const wire::Claim& message, const Peer& from, Instant now, Effects& effects) {
  if (message.view != view_ || message.relayed_from != OriginId{}) return;
  if (message.is_answer)
    take(message);
  else
    answer(message, from, now, effects);
}

void Settling::answer(const wire::Claim& question, const Peer& from, Instant now, Effects& effects) {
  // This node's claims still go on without a silent home.
  if (const Voters::Voter* home = voters_.find(from.origin); home == nullptr || home->is_silent) return;
  // Hits in long windows are not published before this node has chosen their origin.
  if (!gossip_.succession().decided()) return;
  if (!gossip_.outbox().may_send(Purpose::claim_answer, now)) return;  // It is asked again.

  if (!published_) {
    gossip_.send_everything(now, effects);
    const OriginTable& origins = gossip_.origins();
    published_ = {.own = origins[own_origin].watermark,
                  .counts_as = gossip_.counts_as(),
                  .continued = origins[gossip_.long_windows().continued()].watermark};
  }

  const wire::Claim answer{
      .sender = self(),
      .recipient = from.origin,
      .is_answer = true,
      .sent_ns = question.sent_ns,
      .counts_as = published_->counts_as,
      .ceilings = {{.current = published_->own.value, .previous = published_->continued.value}},
      .view = view_};
  gossip_.outbox().send(answer, from.sync, Purpose::claim_answer, effects);
}

void Settling::take(const wire::Claim& answer) {
  const auto awaited = std::ranges::find(awaited_, answer.sender, &Awaited::peer);
  if (awaited == awaited_.end() || answer.sent_ns < ns_of(awaited->since) || answer.ceilings.size() != 1)
    return;
  awaited->answer = {.own = Version{answer.ceilings[0].current},
                     .counts_as = answer.counts_as,
                     .continued = Version{answer.ceilings[0].previous}};
}

}  // namespace starling
