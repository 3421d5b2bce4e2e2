#include "membership/membership.hpp"

#include <algorithm>
#include <utility>

#include "membership/quiet_link.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration interval_fast = milliseconds(200);
/// The longest with which a dead node is given up as soon as with the fast one (`patience_at`).
constexpr Duration interval_medium = milliseconds(500);
constexpr Duration interval_slow = seconds(1);
constexpr std::uint32_t slow_nodes_min = 50;
/// Heartbeats that become due between two ticks are sent together.
constexpr int ticks_per_interval = 4;
constexpr Duration tick_max = milliseconds(250);
/// A longer pause between two ticks means that this process was stopped, and could not receive packets.
constexpr Duration own_pause_min = milliseconds(1000);
/// Minimum time between two answers to an address whose sender has not proven it.
constexpr Duration reply_interval_min = milliseconds(50);
/// For an address that does not answer, the pause doubles with each try after the first ones, up to this
/// maximum.
constexpr Duration silent_interval_max = seconds(5);
/// An address that has never answered may belong to an uninvolved host. So heartbeats to such addresses are
/// limited: to this number per tick (4,096 new addresses take 1.6 s), and, when many stay silent, to this
/// rate for all of them together.
constexpr std::size_t greetings_per_tick_max = 128;
constexpr std::int64_t silent_greetings_per_s_max = 100;
constexpr Duration hurried_interval = milliseconds(26);  // every second one may be answered
constexpr std::uint32_t hurried_tries_max = 12;

Notice notice_of(Notice::Kind kind, const Peer& peer) {
  return Notice{.kind = kind, .peer = peer.origin, .endpoint = peer.heartbeat, .name = peer.name};
}

bool may_reply(const Candidate& to, const wire::Heartbeat& heard, Instant now) {
  return heard.state != wire::NodeState::left && now - to.last_heartbeat >= reply_interval_min;
}

Candidate* learn_alive(AddressBook& book, const Endpoint& endpoint, Instant now, Census& census) {
  const bool full = book.all().size() >= candidates_max && book.find(endpoint) == nullptr;
  Candidate* candidate = book.learn_alive(endpoint, now);
  // The replaced address may be one that DNS lists.
  census.invalidate_if(full && candidate != nullptr);
  return candidate;
}

}  // namespace

Duration Membership::heartbeat_interval() const {
  if (options_.heartbeat_interval) return *options_.heartbeat_interval;
  if (nodes_count() >= slow_nodes_min) return interval_slow;
  return is_large() ? interval_medium : interval_fast;
}

/// Holdings travel in heartbeats, and lost packets are repeated with them. At one a second, a join would time
/// out.
bool Membership::is_joining_slow_cluster() const {
  return is_joining_ && !options_.heartbeat_interval && heartbeat_interval() > interval_fast;
}

bool Membership::is_quiet(const Peer* peer, Instant now) const {
  return peer != nullptr && is_large() && !is_joining_ && is_settled(*peer, now);
}

Patience Membership::patience(const Peer& peer) const {
  return peer.patience(heartbeat_interval());
}

void Membership::on_resolved(std::span<const Endpoint> listed, Instant now, Effects& effects,
                             std::span<const Endpoint> own) {
  const std::size_t refused = addresses_.on_resolved(listed, now);
  own_addresses_.set_own(own);
  if (options_.asks_dns && !listed.empty()) census_.on_dns_answer(now);
  if (refused != 0)
    effects.notify(
        Notice{.kind = Notice::Kind::peer_table_full, .detail = static_cast<std::int64_t>(refused)});
  census_.invalidate();
  next_tick_ = std::min(next_tick_, now);
}

void Membership::on_refused(const Endpoint& to, Instant now) {
  Candidate* candidate = addresses_.find(to);
  if (candidate == nullptr) return;
  census_.invalidate_if(!candidate->absence.refuses());
  candidate->absence.on_refused(now);
}

const Peer* Membership::next_to_ask(OriginId last) const {
  const auto answers = [](const auto& item) { return item.second.can_answer(); };
  auto next = std::find_if(peers_.upper_bound(last), peers_.end(), answers);
  if (next == peers_.end()) next = std::find_if(peers_.begin(), peers_.end(), answers);
  return next == peers_.end() ? nullptr : &next->second;
}

void Membership::set_state(Peer& peer, PeerState state, Instant now, Effects& effects) {
  if (peer.state == state) return;
  const bool was_live = peer.live();
  peer.state = state;
  peer.state_since = now;
  if (was_live && !peer.live()) --live_count_;
  if (!was_live && peer.live()) ++live_count_;
  if (was_live != peer.live()) ++live_changes_;
  nodes_most_ = std::max(nodes_most_, nodes_count());
  census_.invalidate();
  constexpr std::array kinds{Notice::Kind::peer_alive, Notice::Kind::peer_suspect, Notice::Kind::peer_dead,
                             Notice::Kind::peer_left};
  effects.notify(notice_of(kinds[static_cast<std::size_t>(state)], peer));
}

/// LEAVE messages can be lost. While this node still hears a peer, that counts more than what others say.
void Membership::take_vacancies(const wire::Heartbeat& heartbeat, Instant now, Effects& effects) {
  census_.invalidate_if(Vacancies::take(heartbeat, addresses_, now));
  for (const wire::Vacancy& vacancy : heartbeat.vacancies) {
    const Candidate* at = vacancy.refuses ? nullptr : addresses_.find(vacancy.at);
    Peer* peer = at == nullptr ? nullptr : find(at->origin);
    if (peer != nullptr && peer->state == PeerState::dead && now - at->heard_at > patience(*peer).suspect)
      set_state(*peer, PeerState::left, now, effects);
  }
}

void Membership::on_own_heartbeat(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now) {
  const Endpoint* went_to = own_addresses_.destination_of(from, heartbeat);
  Candidate* candidate = went_to == nullptr ? nullptr : addresses_.find(*went_to);
  // If a live peer is at that address, an attacker may have redirected the heartbeat back to us.
  if (candidate != nullptr && !is_occupied(*candidate, *went_to, now)) census_.set_self(*candidate, true);
}

bool Membership::is_occupied(const Candidate& candidate, const Endpoint& at, Instant now) const {
  const Peer* tenant = find(candidate.origin);
  return tenant != nullptr && tenant->live() && tenant->heartbeat == at &&
         now - tenant->last_heard <= patience(*tenant).suspect;
}

/// When the heartbeat was written, by our clock. It echoes a clock of ours and says how long its sender has
/// held it. The true time is later by as long as our heartbeat was on its way.
Instant Membership::written_at(const wire::Heartbeat& heartbeat) {
  return Instant(Duration(static_cast<std::int64_t>(heartbeat.echo_ns))) +
         std::chrono::microseconds(heartbeat.echo_held_us);
}

bool Membership::is_timely(const wire::Heartbeat& heartbeat, Instant now) const {
  if (heartbeat.echo_ns > last_clock_ns_) return false;  // we have never sent this clock
  return heartbeat.echo_ns == 0 || now - written_at(heartbeat) <= late_word_lasts;
}

Result<Membership::Heard> Membership::on_heartbeat(const Endpoint& from, const wire::Heartbeat& heartbeat,
                                                   Instant now, WallTime wall, Effects& effects,
                                                   wire::Form form) {
  if (heartbeat.sender == options_.self) {
    on_own_heartbeat(from, heartbeat, now);
    return fail(ErrorCode::from_self);
  }
  Peer* known = find(heartbeat.sender);
  if (known == nullptr && peers_.size() >= peers_max) return fail(ErrorCode::table_full);
  Candidate* candidate = learn_alive(addresses_, from, now, census_);
  if (candidate == nullptr) return fail(ErrorCode::table_full);

  // When another origin answers at an address, late heartbeats of the former one are ignored. But if the
  // other origin has fallen silent, its only heartbeat may have been forged.
  const Peer* tenant = find(candidate->origin);
  if (known != nullptr && !known->live() && tenant != nullptr && tenant->live() && tenant != known &&
      tenant->heartbeat == from && now - tenant->last_heard < false_word_lasts)
    return Heard{};
  census_.set_self(*candidate, false);
  // A sealed heartbeat for another recipient may have been redirected here. So a live peer at this address is
  // left as it is. The sender is answered all the same: it may be a restarted node that does not know us yet.
  if (form == wire::Form::sealed && heartbeat.recipient != options_.self &&
      is_occupied(*candidate, from, now)) {
    return Heard{.reply_wanted = heartbeat.state != wire::NodeState::left &&
                                 now - candidate->last_aside >= reply_interval_min,
                 .stranger = heartbeat.sender,
                 .stranger_sent_ns = heartbeat.sent_ns};
  }
  candidate->heard_sent_ns = heartbeat.sent_ns;
  candidate->heard_at = now;
  candidate->last_vouched = now;
  const bool is_for_us = heartbeat.recipient == options_.self;
  const bool is_answer = is_for_us && is_timely(heartbeat, now);
  const bool is_direct = is_answer && candidate->has_sent(heartbeat.echo_ns);
  const bool is_indirect = is_answer && !is_direct && own_addresses_.on_indirect_answer(heartbeat);
  // The last clock that a peer received from us may have gone to its other address.
  const bool proven =
      is_direct || (is_indirect && known != nullptr && known->live() && known->heartbeat == from);

  if (candidate->origin != heartbeat.sender) candidate->origin_since = now;
  census_.set_origin(*candidate, heartbeat.sender);
  census_.invalidate_if(candidate->absence.on_heard(now));
  // A foreigner is answered, so that it can decide about this node.
  if (!foreigners_.lets_in(*candidate, heartbeat, is_direct, now, census_))
    return Heard{.reply_wanted = !is_for_us && may_reply(*candidate, heartbeat, now)};
  if (known != nullptr && is_for_us && speaks_from(heartbeat.sender, from.address))
    known->loss.on_heartbeat(heartbeat.number);
  if (proven) return on_answer(from, *candidate, heartbeat, now, wall, effects);

  // Nothing is proven, so at most a reply is sent, because the source may be forged. The sender needs one if
  // it does not know this node yet (or knows an earlier run at this address); if it was reached at another
  // address and has to prove this one; or if it asks for one, because our packets do not arrive there. A live
  // peer whose echo is merely old needs none.
  // After a long partition this node may have forgotten a sender that still knows it.
  const bool needs_proof = known == nullptr || (is_indirect && !known->live());
  const Heard heard{.reply_wanted = may_reply(*candidate, heartbeat, now) &&
                                    (!is_for_us || needs_proof || heartbeat.wants_answer)};
  const bool is_sign_of_life = is_for_us ? is_answer : form == wire::Form::plain;
  if (is_sign_of_life && heartbeat.state != wire::NodeState::left && known != nullptr &&
      known->is_newer(heartbeat) && speaks_from(heartbeat.sender, from.address)) {
    known->newest_sent_ns = heartbeat.sent_ns;
    known->last_word = is_for_us && heartbeat.echo_ns != 0 ? written_at(heartbeat) : now;
    on_sign_of_life(heartbeat.sender, from.address, now, effects);
  }
  return heard;
}

Membership::Heard Membership::on_answer(const Endpoint& from, Candidate& candidate,
                                        const wire::Heartbeat& heartbeat, Instant now, WallTime wall,
                                        Effects& effects) {
  Heard heard;
  const bool reply_is_due = may_reply(candidate, heartbeat, now);
  candidate.proven = true;
  candidate.unanswered_count = 0;
  for (const Endpoint& endpoint : heartbeat.peers)
    if (Candidate* suggested = learn_alive(addresses_, endpoint, now, census_)) {
      suggested->suggested = true;
      if (wire::has(wire::features_of(heartbeat), wire::Feature::installations))
        suggested->suggested_at = now;
      census_.invalidate_if(suggested->absence.on_heard(now));
    }
  take_vacancies(heartbeat, now, effects);
  candidate.foreigner = {};
  candidate.holder = heartbeat.installation != 0 ? heartbeat.installation : options_.installation.id;
  own_addresses_.on_own_addresses_of(from, heartbeat);
  Peer* known = find(heartbeat.sender);
  Peer& peer = known != nullptr ? *known : admit(from, heartbeat, now, heard, effects);
  // A peer may answer at several addresses (IPv4 and IPv6): keep the one in use while it works.
  const Candidate* in_use = addresses_.find(peer.heartbeat);
  // An address from which another node's heartbeats come is not this peer's, even if a forged packet said so.
  const bool works =
      in_use != nullptr && in_use->origin == peer.origin && now - in_use->heard_at <= patience(peer).suspect;
  if (!peer.live() || !works) {
    peer.heartbeat = from;
    if (peer.live()) candidate.tenant = peer.origin;
  }
  peer.sync = Endpoint{peer.heartbeat.address, heartbeat.sync_port};
  const bool is_news = peer.is_news(heartbeat, now);
  peer.on_heartbeat(heartbeat, std::min(written_at(heartbeat), now), now);
  if (heartbeat.state == wire::NodeState::left) {
    peer.has_sent_leave = true;
    set_state(peer, PeerState::left, now, effects);
  } else if (is_news && (!peer.has_sent_leave || now - peer.state_since > false_word_lasts)) {
    // A late heartbeat does not undo a LEAVE message. But if heartbeats keep coming, the LEAVE message was
    // forged. If only others have said that it has left, one heartbeat refutes them.
    peer.has_sent_leave = false;
    heard.became_alive = heard.became_alive || !peer.live();
    if (!peer.live()) take_over(candidate, from, peer.origin, now, heard, effects);
    set_state(peer, PeerState::alive, now, effects);
    heard.reply_wanted = heard.became_alive || (heartbeat.wants_answer && reply_is_due);
  }
  estimate(peer, heartbeat, now, wall, effects);
  heard.peer = &peer;
  return heard;
}

/// Registers `by` as the only peer at this address; a live peer that was there before is declared dead.
void Membership::take_over(Candidate& address, const Endpoint& at, OriginId by, Instant now, Heard& heard,
                           Effects& effects) {
  const OriginId former = std::exchange(address.tenant, by);
  if (former != OriginId{} && former != by) {
    // The other addresses of the former peer may belong to the new one too: try them again now.
    for (auto& [endpoint, candidate] : addresses_.all()) {
      if (candidate.origin != former || candidate.was_heard()) continue;
      candidate.next_heartbeat = now;
      candidate.unanswered_count = 0;
    }
  }
  Peer* tenant = find(former);
  if (tenant == nullptr || tenant->origin == by || !tenant->live() || tenant->heartbeat != at) return;
  heard.replaced = tenant->origin;
  set_state(*tenant, PeerState::dead, now, effects);
}

Peer& Membership::admit(const Endpoint& from, const wire::Heartbeat& heartbeat, Instant now, Heard& heard,
                        Effects& effects) {
  take_over(*addresses_.find(from), from, heartbeat.sender, now, heard, effects);
  Peer& peer = peers_[heartbeat.sender];
  peer.origin = heartbeat.sender;
  peer.heartbeat = from;
  peer.name = heartbeat.name;
  peer.installation = heartbeat.installation;
  peer.first_alive = now;
  peer.state_since = now;
  ++live_count_;
  ++live_changes_;
  nodes_most_ = std::max(nodes_most_, nodes_count());
  census_.invalidate();
  heard.became_alive = true;
  effects.notify(notice_of(Notice::Kind::peer_alive, peer));
  return peer;
}

void Membership::estimate(Peer& peer, const wire::Heartbeat& heartbeat, Instant now, WallTime wall,
                          Effects& effects) {
  const Duration sent(static_cast<std::int64_t>(heartbeat.echo_ns));
  const Duration held = std::chrono::microseconds(heartbeat.echo_held_us);
  // Each clock value is unique, so those sent at one instant differ by nanoseconds and may be ahead of it.
  const Duration sample = std::max(now.time_since_epoch(), sent) - sent - held;
  if (sample < Duration::zero()) return;  // it claims to have held our clock for longer than since we sent it
  peer.on_rtt(sample);
  peer.clock_skew.add((heartbeat.wall - wall).count(), sample, peer.rtt_least);
  if (!peer.clock_skew.take_warning(options_.span_ms_smallest / 10)) return;
  Notice notice = notice_of(Notice::Kind::clock_skew, peer);
  notice.detail = peer.clock_skew.ms();
  effects.notify(notice);
}

void Membership::update_peer_delay(Instant now) {
  Duration measured{};
  Duration reported{};
  for (const auto& [origin, peer] : peers_) {
    // If our packets do not arrive at a peer, its values may be outdated.
    if (!peer.live() || !peer.hears_us) continue;
    measured = std::max(measured, peer.round_trips.typical().value_or(Duration{}));
    reported = std::max(reported, peer.reported_delay);
  }
  measured_delay_.update(measured + options_.flush_coalesce, now);
  peer_delay_ = rounded_peer_delay(std::max(measured_delay_.value(), reported));
}

bool Membership::speaks_from(OriginId origin, const Address& from) const {
  const Peer* peer = find(origin);
  if (peer != nullptr && peer->heartbeat.address == from) return true;
  return addresses_.heard_at(from, origin, peer != nullptr);
}

const Peer* Membership::live_sender(OriginId sender, OriginId recipient, const Address& from) const {
  const Peer* peer = find(sender);
  const bool sound =
      peer != nullptr && peer->live() && recipient == options_.self && speaks_from(sender, from);
  return sound ? peer : nullptr;
}

void Membership::on_sign_of_life(OriginId origin, const Address& from, Instant now, Effects& effects) {
  Peer* peer = find(origin);
  if (peer == nullptr || !peer->live() || !speaks_from(origin, from)) return;
  if (now - peer->last_word > late_word_lasts) return;
  peer->last_heard = now;
  set_state(*peer, PeerState::alive, now, effects);
}

void Membership::on_tick(Instant now, Effects& effects, Due& due) {
  if (now < next_tick_) return;
  forgive_own_pause(now);
  age_peers(now, effects);
  age_candidates(now);
  update_peer_delay(now);
  region_.update(peers_, addresses_, census_, nodes_count());
  inquiries_.ask_about_the_silent(now, heartbeat_interval(), due.inquiries);
  const Duration interval = is_joining_slow_cluster() ? interval_fast : heartbeat_interval();
  greet(now, interval, due);
  census_.on_tick(now);
  last_tick_ = now;
  // Fewer heartbeats must not make the questions about a silent peer rarer, or its death later.
  const bool is_inquiring = interval == interval_medium && std::ranges::any_of(peers_, [](const auto& item) {
                              return item.second.state == PeerState::suspect;
                            });
  next_tick_ = now + std::min((is_inquiring ? interval_fast : interval) / ticks_per_interval,
                              now < hurried_until_ ? hurried_interval : tick_max);
}

void Membership::greet(Instant now, Duration interval, Due& due) {
  AddressBook::Map& all = addresses_.all();
  std::size_t greetings = 0;
  Endpoint first_left_out;
  auto next = all.lower_bound(greet_next_);
  for (std::size_t looked = 0; looked < all.size(); ++looked) {
    if (next == all.end()) next = all.begin();
    auto& [endpoint, candidate] = *next++;
    // Each answer of DNS causes a tick. Many at once would use up all tries before the first is answered.
    const bool is_due =
        candidate.next_heartbeat <= now ||
        (is_hurried(candidate, now) && now - candidate.last_heartbeat >= hurried_interval / 2);
    if (!is_due || !candidate.worth_asking()) continue;
    if (const Peer* peer = find(candidate.origin);
        is_quiet(peer, now) && has_delta_instead(*peer, candidate.last_heartbeat, interval, now))
      continue;
    if (!candidate.proven && !candidate.is_self && ++greetings > greetings_per_tick_max) {
      if (greetings == greetings_per_tick_max + 1) first_left_out = endpoint;
      continue;  // first in the next tick
    }
    candidate.next_heartbeat = now + random_.jittered(pause_after(endpoint, candidate, interval), 0.1);
    due.heartbeats.push_back(endpoint);
  }
  greet_next_ = first_left_out;
}

bool Membership::is_hurried(const Candidate& candidate, Instant now) const {
  if (candidate.unanswered_count >= hurried_tries_max) return false;
  if (candidate.is_asked_again) return now - candidate.last_heartbeat >= reply_interval_min;
  if (now >= hurried_until_) return false;
  const Peer* peer = find(candidate.origin);
  return candidate.in_dns && !candidate.is_own() && (peer == nullptr || !peer->live()) &&
         !is_vacant(candidate) && !candidate.absence.refuses();
}

Duration Membership::pause_after(const Endpoint& at, const Candidate& candidate, Duration interval) const {
  const Peer* peer = find(candidate.origin);
  const bool live = peer != nullptr && peer->live();
  const bool in_use = live && peer->heartbeat == at;
  if (candidate.is_own() || (live && !in_use)) return second_address_interval;
  if (in_use || candidate.unanswered_count <= Candidate::tries_before_backoff) return interval;
  const std::uint32_t doublings = std::min(candidate.unanswered_count - Candidate::tries_before_backoff, 16U);
  Duration pause_max = std::max(silent_interval_max, interval);
  const auto candidates = static_cast<std::int64_t>(addresses_.all().size());
  if (!candidate.proven)
    pause_max = std::max<Duration>(pause_max, seconds(1) * candidates / silent_greetings_per_s_max);
  return std::min(interval * (std::int64_t{1} << doublings), pause_max);
}

/// After this process was stopped, every peer seems to be silent, although its packets may be waiting unread.
/// So no peer is declared dead before there was time to ask it for an answer.
void Membership::forgive_own_pause(Instant now) {
  if (now - last_tick_ < own_pause_min) return;
  for (auto& [origin, peer] : peers_)
    if (peer.live()) peer.vouched_at = std::max(peer.vouched_at, now - patience(peer).suspect);
}

void Membership::age_peers(Instant now, Effects& effects) {
  for (auto& [origin, peer] : peers_) {
    if (!peer.live()) continue;
    const Patience limit = patience(peer);
    peer.hears_us = now - peer.last_answer <= limit.dead;
    if (now - peer.last_sign() > limit.dead) {
      set_state(peer, PeerState::dead, now, effects);
    } else if (peer.state == PeerState::alive && now - peer.last_heard > limit.suspect) {
      set_state(peer, PeerState::suspect, now, effects);
    }
  }
  std::erase_if(peers_, [&](const auto& item) {
    const Peer& peer = item.second;
    if (peer.live() || now - peer.state_since < options_.forget_after) return false;
    const auto listed_as = [&](const auto& known) {
      return known.second.in_dns && known.second.origin == peer.origin;
    };
    const Candidate* candidate = addresses_.find(peer.heartbeat);
    if (candidate != nullptr && candidate->in_dns && candidate->origin == peer.origin) return false;
    // DNS may list the peer by another of its addresses.
    if (std::any_of(addresses_.all().begin(), addresses_.all().end(), listed_as)) return false;
    effects.notify(notice_of(Notice::Kind::peer_forgotten, peer));
    census_.invalidate();
    return true;
  });
}

void Membership::age_candidates(Instant now) {
  std::erase_if(addresses_.all(), [&](const auto& item) {
    const Candidate& candidate = item.second;
    if (candidate.in_dns || now - candidate.last_vouched < options_.forget_after) return false;
    const Peer* peer = find(candidate.origin);
    return peer == nullptr || !peer->live();
  });
  vacancies_.clear();
  for (auto& [endpoint, candidate] : addresses_.all()) {
    census_.invalidate_if(candidate.absence.tend(now));
    census_.invalidate_if(foreigners_.relents(candidate, now));
    Peer* peer = find(candidate.origin);
    if (peer != nullptr && candidate.in_dns && !std::exchange(peer->was_listed, true)) census_.invalidate();
    vacancies_.consider(endpoint, candidate, peer);
  }
}

void Membership::introduce_self(wire::NodeState state, Instant now, WallTime wall, wire::Heartbeat& out) {
  is_joining_ = state == wire::NodeState::joining;
  out = wire::Heartbeat{};
  out.sender = options_.self;
  out.name = options_.node_name;
  out.software = options_.software;
  out.features = wire::own_features;
  out.state = state;
  out.lists_holdings = true;
  out.sync_port = options_.sync_port;
  out.wall = wall;
  out.rules = options_.rules_digest;
  out.installation = options_.installation.id;
  // Each heartbeat has its own clock value, so that an echo shows to which address it was sent.
  last_clock_ns_ = std::max(last_clock_ns_ + 1, static_cast<std::uint64_t>(now.time_since_epoch().count()));
  out.sent_ns = last_clock_ns_;
  out.interval_ms =
      static_cast<std::uint32_t>(std::chrono::duration_cast<milliseconds>(heartbeat_interval()).count());
  out.peer_delay_us = static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(measured_delay_.value()).count());
}

void Membership::compose_aside(const Endpoint& to, const Heard& heard, wire::NodeState state, Instant now,
                               WallTime wall, wire::Heartbeat& out) {
  introduce_self(state, now, wall, out);
  out.recipient = heard.stranger;
  out.echo_ns = heard.stranger_sent_ns;
  if (Candidate* candidate = addresses_.find(to)) {
    candidate->sent_aside.remember(out.sent_ns);
    candidate->last_aside = now;
  }
}

void Membership::compose(const Endpoint& to, wire::NodeState state, Instant now, WallTime wall,
                         wire::Heartbeat& out) {
  introduce_self(state, now, wall, out);
  Candidate* candidate = addresses_.find(to);
  if (candidate == nullptr) return;
  // If no heartbeat ever came from this address, another node may be there by now. A heartbeat without a
  // recipient is answered at once.
  out.recipient = candidate->was_heard() ? candidate->origin : OriginId{};
  if (candidate->heard_sent_ns != 0) {
    const auto held_us =
        std::chrono::duration_cast<std::chrono::microseconds>(now - candidate->heard_at).count();
    if (held_us <= 0xFFFF'FFFF) {
      out.echo_ns = candidate->heard_sent_ns;
      out.echo_held_us = static_cast<std::uint32_t>(held_us);
    }
  }
  candidate->sent.remember(out.sent_ns);
  if (!candidate->was_heard()) own_addresses_.on_greeted(out.sent_ns, to);
  candidate->last_heartbeat = now;
  if (candidate->unanswered_count < 1000) ++candidate->unanswered_count;
  Peer* recipient = find(candidate->origin);
  out.wants_answer = recipient != nullptr && recipient->live()
                         ? now - recipient->last_heard > patience(*recipient).suspect ||
                               is_joining_slow_cluster() || candidate->is_asked_again
                         : is_hurried(*candidate, now);
  out.welcome = foreigners_.welcome_for(*candidate, now);
  if (!candidate->proven) return;  // an answer must not be larger than three times its question
  own_addresses_.list_own_addresses(to, out);
  out.region = region();
  if (recipient != nullptr && recipient->heartbeat == to)
    out.number = recipient->number_sent = HeartbeatLoss::after(recipient->number_sent);
  vacancies_.compose(out);
  if (recipient != nullptr && is_large()) {
    out.lists_holdings = !is_quiet(recipient, now) || now >= recipient->next_lists;
    if (!out.lists_holdings) return;
    recipient->next_lists = now + random_.jittered(lists_pause(nodes_count()), 1.0);
  }

  // A rotating sample of the live peers, so that every peer learns of every other within N / sample
  // heartbeats.
  auto next = peers_.lower_bound(exchange_next_);
  for (std::size_t tried = 0; tried < peers_.size() && out.peers.size() < out.peers_max(); ++tried) {
    if (next == peers_.end()) next = peers_.begin();
    const Peer& peer = (next++)->second;
    if (peer.state == PeerState::alive && peer.heartbeat != to) out.peers.push_back(peer.heartbeat);
  }
  exchange_next_ = next == peers_.end() ? OriginId{} : next->first;
}

bool Membership::everybody_listed_is_here() const {
  const auto is_missing = [&](const Candidate& candidate) {
    if (!candidate.in_dns || candidate.is_own()) return false;
    const Peer* peer = find(candidate.origin);
    return peer == nullptr || !peer->live();
  };
  // This is called at every heartbeat. The node that was missing last time probably still is, so check it
  // first.
  const Candidate* missed = addresses_.find(missed_);
  if (missed != nullptr && is_missing(*missed)) return false;
  bool somebody_is_listed = false;
  for (const auto& [endpoint, candidate] : addresses_.all()) {
    somebody_is_listed = somebody_is_listed || candidate.in_dns;
    if (!is_missing(candidate)) continue;
    missed_ = endpoint;
    return false;
  }
  return somebody_is_listed;
}

bool Membership::has_only_joiners(Instant since) const {
  bool has_joiner = false;
  for (const auto& [origin, peer] : peers_) {
    if (!peer.live()) continue;
    if (peer.node_state == wire::NodeState::ready && peer.last_word >= since) return false;
    has_joiner = has_joiner || (peer.node_state == wire::NodeState::joining && peer.hears_us);
  }
  return has_joiner;
}

}  // namespace starling
