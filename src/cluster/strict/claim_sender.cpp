#include "strict/claim_sender.hpp"

#include <utility>

namespace starling {

constexpr Duration probe_interval = std::chrono::milliseconds(100);

bool ClaimSender::ask(wire::Claim& question, std::size_t voter, bool is_repeated, Instant now,
                      Effects& effects) {
  if (voters_.all()[voter].is_silent) return false;
  voters_.on_asked(voter, now);
  if (is_repeated && !voters_.remind(voter, now)) return false;
  send(question, voter, is_repeated, now, effects);
  return true;
}

Instant ClaimSender::probe(Instant now, Effects& effects) {
  if (voters_.silent_count() == 0) return never;
  if (next_probe_ > now) return next_probe_;

  next_probe_ = now + probe_interval;
  wire::Claim question{.sender = self(), .sent_ns = ns_of(now)};
  for (std::size_t i = 0; i < voters_.all().size(); ++i)
    if (voters_.all()[i].is_silent) send(question, i, true, now, effects);
  return next_probe_;
}

void ClaimSender::pass_on(const wire::Claim& message, Instant now, Effects& effects) {
  const Voters::Voter* to = voters_.find(message.relay_to);
  if (to == nullptr || !gossip_.outbox().may_send(Purpose::claim_answer, now)) return;
  wire::Claim copy = message;
  copy.relayed_from = std::exchange(copy.sender, self());
  copy.recipient = std::exchange(copy.relay_to, {});
  gossip_.outbox().send(copy, voters_.address_of(*to), Purpose::claim_answer, effects);
}

void ClaimSender::send(wire::Claim& question, std::size_t voter, bool is_repeated, Instant now,
                       Effects& effects) {
  const auto send_to = [&](const Voters::Voter& to, OriginId relay_to) {
    question.recipient = to.origin;
    question.relay_to = relay_to;
    gossip_.outbox().send(question, voters_.address_of(to), Purpose::claim, effects);
  };
  send_to(voters_.all()[voter], {});
  if (const Voters::Voter* relay = voters_.relay_for(voter, is_repeated, now))
    send_to(*relay, voters_.all()[voter].origin);
}

}  // namespace starling
