#include "callers/log_exchange.hpp"

#include <algorithm>

#include "gossip/transfer_window.hpp"

namespace starling {

template <class Pages>
wire::Names LogExchange<Pages>::message_of(const Page& page, OriginId recipient) const {
  wire::Names message{.sender = self_, .recipient = recipient};
  message.*Pages::field = page;
  return message;
}

template <class Pages>
void LogExchange<Pages>::send(const Peer& peer, const Page& page, Effects& effects) {
  outbox_.send(message_of(page, peer.origin), peer.sync, Purpose::repair, effects);
}

template <class Pages>
bool LogExchange<Pages>::note_agreement(Reading& reading, const Page& page, Instant now) {
  if (page.role == Role::push) {
    const bool has_missed_push = page.from > std::max(reading.pushed_to, reading.at);
    if (has_missed_push) reading.patient_until = {};
    reading.pushed_to = std::max(reading.pushed_to, page.to);
  }
  if (page.digest == 0 || page.digest != pages_.log().digest()) return false;
  reading.patient_until =
      now + std::min(patience_per_peer * static_cast<int>(readings_.size()), patience_max);
  return true;
}

template <class Pages>
bool LogExchange<Pages>::ask_if_behind(OriginId origin, const Reading& reading, Instant now,
                                       Effects& effects) {
  const Peer* peer = membership_.find(origin);
  if (peer == nullptr || !peer->live() || reading.at >= reading.end) return false;
  if (now < reading.patient_until && is_ready_ && peer->node_state == wire::NodeState::ready) return false;
  asked_ = origin;
  asked_from_ = reading.at;
  next_question_ = now + answer_awaited_for;
  if (outbox_.may_send(Purpose::repair, now))  // else it is repeated like a lost one
    send(*peer, {.role = Role::question, .from = reading.at, .digest = pages_.log().digest()}, effects);
  return true;
}

template <class Pages>
void LogExchange<Pages>::on_heartbeat(const Peer& peer, std::uint64_t announced, Instant now,
                                      Effects& effects) {
  const auto is_forgotten = [&](const auto& item) { return membership_.find(item.first) == nullptr; };
  if (readings_.size() > membership_.peers().size()) std::erase_if(readings_, is_forgotten);
  if (answers_.size() > membership_.peers().size()) std::erase_if(answers_, is_forgotten);
  if (announced == 0) return;
  Reading& reading = readings_.try_emplace(peer.origin, Reading{.first_end = announced - 1}).first->second;
  reading.end = announced - 1;
  if (reading.at >= reading.end || now < next_question_) return;
  // A first reading stays with its peer while it advances. Another peer would send the same rows again.
  if (const auto last = readings_.find(asked_); last != readings_.end() && last->second.at > asked_from_ &&
                                                last->second.at < last->second.first_end &&
                                                ask_if_behind(asked_, last->second, now, effects))
    return;
  // In turn, so that neither a mute peer nor a busy one holds up the others.
  auto next = readings_.upper_bound(asked_);
  for (std::size_t i = 0; i < readings_.size(); ++i, ++next) {
    if (next == readings_.end()) next = readings_.begin();
    if (next->second.at < next->second.end && ask_if_behind(next->first, next->second, now, effects)) return;
  }
}

template <class Pages>
bool LogExchange<Pages>::joined() const {
  bool has_read_all = true;
  for (const auto& [origin, reading] : readings_) {
    const Peer* peer = membership_.find(origin);
    if (peer == nullptr || !peer->live() || reading.end == 0) continue;
    if (reading.at >= reading.end && peer->node_state != wire::NodeState::joining) return true;
    has_read_all = has_read_all && reading.at >= reading.end;
  }
  return has_read_all;
}

template <class Pages>
void LogExchange<Pages>::answer(const Peer& peer, const Page& question, Instant now, Effects& effects) {
  if (peer.node_state == wire::NodeState::joining) pages_.release();  // it waits for all that was announced
  Answer& open = answers_[peer.origin];
  const bool has_all = question.digest == pages_.log().digest();
  open = {.sent_to = question.from,
          .pages_left = has_all ? 0 : TransferWindow::most_for(peer, pages_per_answer_min)};
  if (has_all && outbox_.may_send(Purpose::repair, now))
    send(peer,
         {.role = Pages::last_part,
          .from = question.from,
          .to = pages_.shared_end(),
          .digest = digest_to_tell()},
         effects);
  continue_answer(peer, open, Purpose::repair, now, effects);
}

template <class Pages>
void LogExchange<Pages>::continue_answer(const Peer& peer, Answer& open, Purpose priority, Instant now,
                                         Effects& effects) {
  while (open.pages_left > 0 && outbox_.may_send(priority, now)) {
    Page page = pages_.all_from(open.sent_to);
    page.digest = digest_to_tell();
    open.sent_to = page.to;
    page.role = --open.pages_left == 0 || page.to >= pages_.shared_end() ? Pages::last_part : Pages::part;
    if (page.role == Pages::last_part) open.pages_left = 0;
    send(peer, page, effects);
  }
  if (open.pages_left > 0) next_answer_ = outbox_.next(Purpose::lazy);
}

template <class Pages>
void LogExchange<Pages>::on_tick(Instant now, Effects& effects) {
  if (next_answer_ <= now) {
    next_answer_ = never;
    for (auto& [origin, open] : answers_)
      if (const Peer* peer = membership_.find(origin); peer != nullptr && peer->live())
        continue_answer(*peer, open, Purpose::lazy, now, effects);
  }
  if (next_push_ <= now) push(now, effects);
}

template <class Pages>
Result<void> LogExchange<Pages>::on_page(const wire::Names& message, const Page& page, const Address& from,
                                         Instant now, WallTime wall, Effects& effects) {
  const Peer* peer = membership_.live_sender(message.sender, message.recipient, from);
  if (peer == nullptr) return fail(ErrorCode::unknown_sender);
  if (page.role == Role::question) {
    answer(*peer, page, now, effects);
    return {};
  }
  pages_.take(page, wall);
  const auto found = readings_.find(peer->origin);
  if (found == readings_.end()) return {};
  Reading& reading = found->second;
  const bool agrees = note_agreement(reading, page, now);
  const bool is_complete = page.role != Role::push || (Pages::push_counts_as_read && reading.has_caught_up);
  if ((agrees || (is_complete && page.from <= reading.at)) && page.to > reading.at) {
    if (reading.at < reading.first_end) ++steps_count_;
    reading.at = page.to;
    reading.has_caught_up = reading.has_caught_up || reading.at >= reading.end;
  }
  if (page.role != Pages::last_part || peer->origin != asked_) return {};
  const bool is_going_on = reading.at > asked_from_ && ask_if_behind(asked_, reading, now, effects);
  if (!is_going_on) next_question_ = Pages::is_empty(page) ? now : now + pause_after_reading;
  return {};
}

template <class Pages>
void LogExchange<Pages>::push(Instant now, Effects& effects) {
  if (readings_.empty()) pushed_ = pages_.log().own_end();
  const std::size_t sent_max = datagrams_per_push_max * (is_hurried_ ? readings_.size() : 1);
  for (std::size_t sent = 0; sent < sent_max && !has_pushed_all(); sent += readings_.size()) {
    next_push_ = now + push_interval;
    if (!outbox_.may_send(Purpose::lazy, now)) return;
    Page page = pages_.own_from(pushed_);
    pushed_ = page.to;
    if (Pages::is_empty(page)) continue;
    page.digest = digest_to_tell();
    wire::Names message = message_of(page, {});
    for (const auto& [origin, reading] : readings_) {
      const Peer* peer = membership_.find(origin);
      if (peer == nullptr || !peer->live() || answers_[origin].sent_to >= page.to) continue;
      message.recipient = origin;
      outbox_.send(message, peer->sync, Purpose::repair, effects);
    }
  }
}

template <class Pages>
bool LogExchange<Pages>::save(wire::Encoder& encoder, Slice& slice, WallTime wall,
                              const Gossip::Write& write) {
  while (saved_ < pages_.log().end() && !slice.is_over()) {
    const Page page = pages_.saved_from(saved_, wall);
    if (!Pages::is_empty(page)) write(encoder.encode(message_of(page, {})));
    slice.count(page.to - saved_);
    saved_ = page.to;
  }
  return saved_ == pages_.log().end();
}

template class LogExchange<CluePages>;
template class LogExchange<RosterPages>;

}  // namespace starling
