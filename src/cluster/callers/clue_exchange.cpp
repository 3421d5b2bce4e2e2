#include "callers/clue_exchange.hpp"

#include <algorithm>
#include <utility>

namespace starling {

template <class Wanted>
wire::CluePage ClueExchange::page_from(ClueBook::Position from, const Wanted& wanted) const {
  wire::CluePage page{.from = from};
  page.to = book_.read(from, rows_per_page_max, [&](const Clue& clue, ClueBook::Source source) {
    if (wanted(clue, source)) page.clues.push_back(clue);
    return page.clues.size() < wire::clues_per_page_max;
  });
  return page;
}

void ClueExchange::send(const Peer& peer, const wire::CluePage& page, Instant now, Effects& effects) {
  if (!gossip_.outbox().may_send(Purpose::repair, now)) return;  // repaired like a lost packet
  gossip_.outbox().send(wire::Names{.sender = self_, .recipient = peer.origin, .clues = page}, peer.sync,
                        Purpose::repair, effects);
}

bool ClueExchange::ask_if_behind(const Peer& peer, Instant now, Effects& effects) {
  if (!peer.live() || peer.clues <= 1) return false;
  Reading& reading = readings_[peer.origin];
  if (reading.at >= peer.clues - 1) {
    reading.has_caught_up = true;
    return false;
  }
  asked_ = peer.origin;
  awaited_until_ = now + answer_awaited_for;
  send(peer, {.role = wire::CluePage::Role::question, .from = reading.at, .digest = book_.digest()}, now,
       effects);
  return true;
}

void ClueExchange::on_heartbeat(const Peer& peer, Instant now, Effects& effects) {
  if (readings_.size() > membership_.peers().size())
    std::erase_if(readings_, [&](const auto& item) { return membership_.find(item.first) == nullptr; });
  if (now < awaited_until_) return;
  // After a question without an answer the next peer has its turn, so that a mute one holds up no others.
  if (asked_ != OriginId{}) {
    const auto& peers = membership_.peers();
    auto next = peers.upper_bound(std::exchange(asked_, {}));
    for (std::size_t i = 0; i < peers.size(); ++i, ++next) {
      if (next == peers.end()) next = peers.begin();
      if (ask_if_behind(next->second, now, effects)) return;
    }
  }
  ask_if_behind(peer, now, effects);
}

Result<void> ClueExchange::on_page(const wire::Names& message, const wire::CluePage& page,
                                   const Address& from, Instant now, Effects& effects) {
  using Role = wire::CluePage::Role;
  const Peer* peer = membership_.live_sender(message.sender, message.recipient, from);
  if (peer == nullptr) return fail(ErrorCode::unknown_sender);
  if (page.role == Role::question) {
    wire::CluePage answer{.from = page.from, .to = book_.end()};
    if (page.digest != book_.digest())
      answer = page_from(page.from, [](const Clue&, ClueBook::Source) { return true; });
    answer.role = Role::answer;
    send(*peer, answer, now, effects);
    return {};
  }
  take(page);
  Reading& reading = readings_[peer->origin];
  const bool goes_on = page.from <= reading.at && page.to > reading.at;
  if (goes_on && (page.role == Role::answer || reading.has_caught_up)) reading.at = page.to;
  if (page.role != Role::answer || peer->origin != asked_) return {};
  if (!goes_on || !ask_if_behind(*peer, now, effects)) {
    asked_ = {};
    awaited_until_ = now;
  }
  return {};
}

void ClueExchange::take(const wire::CluePage& page) {
  const bool is_push = page.role == wire::CluePage::Role::push;
  for (const Clue& clue : page.clues)
    book_.add(clue, is_push ? ClueBook::Source::pushed : ClueBook::Source::copied);
}

void ClueExchange::push(Instant now, Effects& effects) {
  for (std::size_t pages = 0; pages < pages_per_push_max && pushed_ < book_.own_end(); ++pages) {
    const wire::CluePage page = page_from(
        pushed_, [](const Clue&, ClueBook::Source source) { return source == ClueBook::Source::here; });
    pushed_ = page.to;
    next_push_ = now + push_interval;
    for (const auto& [origin, peer] : membership_.peers())
      if (peer.live() && peer.can(wire::Feature::secrets)) send(peer, page, now, effects);
  }
}

bool ClueExchange::save(wire::Encoder& encoder, std::size_t rows_max, WallTime wall,
                        const Gossip::Write& write) {
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  for (const ClueBook::Position first = saved_; saved_ < book_.end() && saved_ - first < rows_max;) {
    const wire::CluePage page =
        page_from(saved_, [&](const Clue& clue, ClueBook::Source) { return clue.until_s > now_s; });
    saved_ = page.to;
    if (!page.clues.empty()) write(encoder.encode(wire::Names{.sender = self_, .clues = page}));
  }
  return saved_ == book_.end();
}

}  // namespace starling
