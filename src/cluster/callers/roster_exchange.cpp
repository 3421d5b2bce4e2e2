#include "callers/roster_exchange.hpp"

#include <algorithm>
#include <utility>

#include "gossip/transfer_window.hpp"

namespace starling {

wire::RosterPage RosterExchange::page_from(Roster::Position from, Rows rows) {
  wire::RosterPage page{.from = from};
  wire::RosterSize size;
  page.to = roster_.read(from, rows_per_page_max, [&](const Roster::Entry& entry) {
    if (rows == Rows::own && !entry.is_own) return true;
    // The value may have turned out to be a secret since the row was made.
    std::optional<std::string> principal;
    if (entry.principal && rows != Rows::without_names)
      principal = secrets_.shown({.rule = entry.term->rule, .principal = *entry.principal});
    auto group = std::find_if(page.groups.begin(), page.groups.end(), [&](const wire::RosterGroup& each) {
      return each.principals.empty() != principal.has_value() && each.term == *entry.term;
    });
    if (!size.add(group == page.groups.end() ? entry.term : nullptr, principal)) return false;
    if (group == page.groups.end()) group = page.groups.insert(group, {.term = *entry.term});
    group->keys.push_back(entry.key);
    if (principal) group->principals.push_back(std::move(*principal));
    return true;
  });
  return page;
}

void RosterExchange::send(const Peer& peer, const wire::RosterPage& page, Instant now, Effects& effects) {
  if (!outbox_.may_send(Purpose::repair, now)) return;  // repaired like a lost packet
  outbox_.send(wire::Names{.sender = self_, .recipient = peer.origin, .roster = page}, peer.sync,
               Purpose::repair, effects);
}

bool RosterExchange::ask_if_behind(OriginId origin, const Reading& reading, Instant now, Effects& effects) {
  const Peer* peer = membership_.find(origin);
  if (peer == nullptr || !peer->live() || reading.at >= reading.end) return false;
  asked_ = origin;
  asked_from_ = reading.at;
  next_question_ = now + answer_awaited_for;
  send(*peer, {.role = wire::RosterPage::Role::question, .from = reading.at, .digest = roster_.digest()}, now,
       effects);
  return true;
}

void RosterExchange::on_heartbeat(const Peer& peer, std::uint64_t told, Instant now, Effects& effects) {
  if (told == 0) return;
  readings_.try_emplace(peer.origin, Reading{.first_end = told - 1}).first->second.end = told - 1;
  if (readings_.size() > membership_.peers().size())
    std::erase_if(readings_, [&](const auto& item) { return membership_.find(item.first) == nullptr; });
  if (now < next_question_) return;
  // In turn, so that neither a mute peer nor a busy one holds up the others.
  auto next = readings_.upper_bound(asked_);
  for (std::size_t i = 0; i < readings_.size(); ++i, ++next) {
    if (next == readings_.end()) next = readings_.begin();
    if (next->second.at < next->second.end && ask_if_behind(next->first, next->second, now, effects)) return;
  }
}

bool RosterExchange::joined() const {
  bool has_read_all = true;
  for (const auto& [origin, reading] : readings_) {
    const Peer* peer = membership_.find(origin);
    if (peer == nullptr || !peer->live() || reading.end == 0) continue;
    if (reading.at >= reading.end && peer->node_state != wire::NodeState::joining) return true;
    has_read_all = has_read_all && reading.at >= reading.end;
  }
  return has_read_all;
}

void RosterExchange::answer(const Peer& peer, const wire::RosterPage& question, Instant now,
                            Effects& effects) {
  using Role = wire::RosterPage::Role;
  if (question.digest == roster_.digest())
    return send(peer, {.role = Role::last_part, .from = question.from, .to = roster_.end()}, now, effects);
  const std::size_t pages_max = TransferWindow::most_for(peer, pages_per_answer_min);
  Roster::Position from = question.from;
  for (std::size_t count = 1;; ++count) {
    wire::RosterPage page = page_from(from, Rows::all);
    from = page.to;
    page.role = count == pages_max || from == roster_.end() ? Role::last_part : Role::part;
    send(peer, page, now, effects);
    if (page.role == Role::last_part) return;
  }
}

Result<void> RosterExchange::on_page(const wire::Names& message, const wire::RosterPage& page,
                                     const Address& from, Instant now, WallTime wall, Effects& effects) {
  using Role = wire::RosterPage::Role;
  const Peer* peer = membership_.live_sender(message.sender, message.recipient, from);
  if (peer == nullptr) return fail(ErrorCode::unknown_sender);
  if (page.role == Role::question) {
    answer(*peer, page, now, effects);
    return {};
  }
  take(page, wall);
  // A push moves no position: it leaves out the rows of third nodes.
  const auto found = readings_.find(peer->origin);
  if (page.role == Role::push || found == readings_.end()) return {};
  Reading& reading = found->second;
  if (page.from <= reading.at && page.to > reading.at) {
    if (reading.at < reading.first_end) ++steps_count_;
    reading.at = page.to;
  }
  if (page.role != Role::last_part || peer->origin != asked_) return {};
  const bool is_going_on = reading.at > asked_from_ && ask_if_behind(asked_, reading, now, effects);
  if (!is_going_on) next_question_ = page.groups.empty() ? now : now + pause_after_reading;
  return {};
}

void RosterExchange::take(const wire::RosterPage& page, WallTime wall) {
  for (const wire::RosterGroup& group : page.groups) {
    for (std::size_t i = 0; i < group.keys.size(); ++i) {
      Roster::Entry entry{.key = group.keys[i], .term = &group.term};
      if (i < group.principals.size()) entry.principal = group.principals[i];
      roster_.add(entry, wall);
    }
  }
}

void RosterExchange::push(Instant now, Effects& effects) {
  if (readings_.empty()) pushed_ = roster_.own_end();
  for (std::size_t sent = 0; sent < datagrams_per_push_max && pushed_ < roster_.own_end();
       sent += readings_.size()) {
    const wire::RosterPage page = page_from(pushed_, Rows::own);
    pushed_ = page.to;
    next_push_ = now + push_interval;
    if (page.groups.empty()) continue;
    for (const auto& [origin, reading] : readings_)
      if (const Peer* peer = membership_.find(origin); peer != nullptr && peer->live())
        send(*peer, page, now, effects);
  }
}

bool RosterExchange::save(wire::Encoder& encoder, std::size_t rows_max, bool with_names,
                          const Gossip::Write& write) {
  for (const Roster::Position first = saved_; saved_ < roster_.end() && saved_ - first < rows_max;) {
    const wire::RosterPage page = page_from(saved_, with_names ? Rows::all : Rows::without_names);
    saved_ = page.to;
    if (!page.groups.empty()) write(encoder.encode(wire::Names{.sender = self_, .roster = page}));
  }
  return saved_ == roster_.end();
}

}  // namespace starling
