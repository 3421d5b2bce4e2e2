#include "callers/log_exchange.hpp"

#include "gossip/transfer_window.hpp"

namespace starling {

template <class Pages>
wire::Names LogExchange<Pages>::message_of(const Page& page, OriginId recipient) const {
  wire::Names message{.sender = self_, .recipient = recipient};
  message.*Pages::field = page;
  return message;
}

template <class Pages>
void LogExchange<Pages>::send(const Peer& peer, const Page& page, Instant now, Effects& effects) {
  if (!outbox_.may_send(Purpose::repair, now)) return;  // repaired like a lost packet
  outbox_.send(message_of(page, peer.origin), peer.sync, Purpose::repair, effects);
}

template <class Pages>
bool LogExchange<Pages>::ask_if_behind(OriginId origin, const Reading& reading, Instant now,
                                       Effects& effects) {
  const Peer* peer = membership_.find(origin);
  if (peer == nullptr || !peer->live() || reading.at >= reading.end) return false;
  asked_ = origin;
  asked_from_ = reading.at;
  next_question_ = now + answer_awaited_for;
  send(*peer, {.role = Role::question, .from = reading.at, .digest = pages_.log().digest()}, now, effects);
  return true;
}

template <class Pages>
void LogExchange<Pages>::on_heartbeat(const Peer& peer, std::uint64_t announced, Instant now,
                                      Effects& effects) {
  if (announced == 0) return;
  Reading& reading = readings_.try_emplace(peer.origin, Reading{.first_end = announced - 1}).first->second;
  reading.end = announced - 1;
  if (readings_.size() > membership_.peers().size())
    std::erase_if(readings_, [&](const auto& item) { return membership_.find(item.first) == nullptr; });
  if (reading.at >= reading.end || now < next_question_) return;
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
  if (question.digest == pages_.log().digest())
    return send(peer, {.role = Pages::last_part, .from = question.from, .to = pages_.log().end()}, now,
                effects);
  const std::size_t pages_max = TransferWindow::most_for(peer, pages_per_answer_min);
  Position from = question.from;
  for (std::size_t count = 1;; ++count) {
    Page page = pages_.all_from(from);
    from = page.to;
    page.role = count == pages_max || from == pages_.log().end() ? Pages::last_part : Pages::part;
    send(peer, page, now, effects);
    if (page.role == Pages::last_part) return;
  }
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
  if (page.role == Role::push && !(Pages::push_counts_as_read && reading.has_caught_up)) return {};
  if (page.from <= reading.at && page.to > reading.at) {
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
  for (std::size_t sent = 0; sent < datagrams_per_push_max && pushed_ < pages_.log().own_end();
       sent += readings_.size()) {
    const Page page = pages_.own_from(pushed_);
    pushed_ = page.to;
    next_push_ = now + push_interval;
    if (Pages::is_empty(page)) continue;
    for (const auto& [origin, reading] : readings_)
      if (const Peer* peer = membership_.find(origin); peer != nullptr && peer->live())
        send(*peer, page, now, effects);
  }
}

template <class Pages>
bool LogExchange<Pages>::save(wire::Encoder& encoder, std::size_t rows_max, WallTime wall,
                              const Gossip::Write& write) {
  for (const Position first = saved_; saved_ < pages_.log().end() && saved_ - first < rows_max;) {
    const Page page = pages_.saved_from(saved_, wall);
    saved_ = page.to;
    if (!Pages::is_empty(page)) write(encoder.encode(message_of(page, {})));
  }
  return saved_ == pages_.log().end();
}

template class LogExchange<CluePages>;
template class LogExchange<RosterPages>;

}  // namespace starling
