#include "gossip/streams.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace starling {
namespace {

using std::chrono::milliseconds;

/// A peer may delay an ack this long, so the timeout must not be shorter.
constexpr Duration ack_allowance = milliseconds(40);
/// A node that is awake anyway sends acks this much early. To wake up for one costs more than its packet.
constexpr Duration ack_slack = milliseconds(12);
constexpr Duration retransmit_min = milliseconds(60);
constexpr Duration retransmit_max = milliseconds(2000);
constexpr std::uint32_t backoff_doublings_max = 5;

}  // namespace

void Streams::push(Stream& stream, Peer& peer, Purpose purpose, Version before, Instant now,
                   Effects& effects) {
  const Version sent = stream.sent;
  send_new(stream, peer, purpose, before, now, effects);
  if (stream.sent > sent && stream.timeouts == 0) peer.flushed_at = now;
  if (purpose != Purpose::urgent || stream.sent > before) return;
  // This peer is still being sent older counts. Urgent ones do not wait behind them: the peer merges them
  // on receipt. They are not recorded as sent, so they are sent again in version order.
  const DeltaPager::Range range{.from_min = before, .sent = before, .to = origins_[own_origin].watermark};
  DeltaCache::Told& told = delta_cache_.newest(origins_[own_origin].log, range);
  if (told.fits) tell(told, stream, peer, purpose, effects);
}

void Streams::send_new(Stream& stream, const Peer& peer, Purpose purpose, Version before, Instant now,
                       Effects& effects) {
  if (stream.waits_for_relay && purpose == Purpose::catch_up) return;
  const Origin& self = origins_[own_origin];
  bool pending = false;
  while (stream.sent < self.watermark && stream.in_flight.size() < in_flight_packets_max) {
    const DeltaPager::Range range{.from_min = stream.acked, .sent = stream.sent, .to = self.watermark};
    DeltaCache::Told* told = &delta_cache_.newest(self.log, range);
    const bool newest = told->fits;
    // The rest follows when the peer acknowledges these.
    if (!newest && stream.in_flight.size() >= stream.window.packets(peer, catch_up_packets_min)) break;
    // New counts have passed the egress limit as a whole, before publication. The older counts that a lagging
    // peer needs first have not.
    const bool is_news =
        (purpose == Purpose::urgent || purpose == Purpose::lazy) && (newest || stream.sent >= before);
    const Purpose why = is_news || purpose == Purpose::retransmit ? purpose : Purpose::catch_up;
    pending = true;
    if (!is_news && !outbox_.may_send(why, now)) break;  // the retransmission timer leads to a new attempt
    if (!newest) told = &delta_cache_.page(self.log, stream.sent, self.watermark);
    stream.sent = told->delta.to;
    stream.in_flight.push_back(Stream::InFlight{.to = told->delta.to, .patient = why == Purpose::lazy});
    tell(*told, stream, peer, why, effects);
  }
  if (pending) arm_retransmission(stream, peer, now);
}

void Streams::resend_unacked(Instant now, Effects& effects) {
  for (auto& [origin, stream] : streams_) {
    const Peer* peer = membership_.find(origin);
    if (peer == nullptr || !peer->live()) continue;
    // Peers may delay the acks of packets in flight. Sent again as urgent, the counts are acknowledged soon.
    stream.sent = stream.acked;
    stream.in_flight.clear();
    send_new(stream, *peer, Purpose::urgent, Version{}, now, effects);
  }
}

void Streams::tell(DeltaCache::Told& told, Stream& stream, const Peer& peer, Purpose purpose,
                   Effects& effects) {
  if (stream.is_relay || (!stream.has_roster && has_counts_for_export(told.delta))) {
    wire::Delta delta = told.delta;
    if (stream.is_relay) delta.relay = wire::Relay::wanted;
    stream.on_acked();
    return send_delta(delta, peer, purpose, effects);
  }
  counts_.entries_sent += told.delta.entries.size();
  outbox_.send_encoded(delta_cache_.encode(told, outbox_.encoder(), peer.origin,
                                           origins_.held_of(peer.origin), purpose == Purpose::lazy),
                       peer.sync, purpose, effects);
  stream.on_acked();  // the delta carried the ack
}

bool Streams::has_counts_for_export(const wire::Delta& delta) const {
  constexpr std::uint32_t day_s = 24 * 3600;  // no calendar period has a shorter window
  return std::any_of(delta.entries.begin(), delta.entries.end(), [this](const wire::DeltaEntry& entry) {
    return entry.window_s > day_s && store_.is_kept_for_export(entry);
  });
}

void Streams::send_delta(wire::Delta& delta, const Peer& peer, Purpose purpose, Effects& effects) {
  if (has_counts_for_export(delta)) [[unlikely]] {
    const auto stream = streams_.find(peer.origin);
    if (stream == streams_.end() || !stream->second.has_roster) {
      // A copy, because the same delta may go to other peers.
      wire::Delta rest = delta;
      std::erase_if(rest.entries,
                    [this](const wire::DeltaEntry& entry) { return store_.is_kept_for_export(entry); });
      return send_delta(rest, peer, purpose, effects);
    }
  }
  delta.sender = self_;
  delta.recipient = peer.origin;
  delta.patient = purpose == Purpose::lazy;
  delta.ack = origins_.held_of(peer.origin);
  counts_.entries_sent += delta.entries.size();
  outbox_.send(delta, peer.sync, purpose, effects);
}

void Streams::broadcast(wire::Delta& delta, Purpose purpose, Effects& effects) {
  for (const auto& [id, stream] : streams_) {
    const Peer* peer = membership_.find(id);
    if (peer != nullptr && peer->live()) send_delta(delta, *peer, purpose, effects);
  }
}

void Streams::send_ack(Stream& stream, const Peer& peer, Effects& effects) {
  delta_.entries.clear();
  delta_.origin = self_;
  delta_.from = delta_.to = Version{};
  send_delta(delta_, peer, Purpose::ack, effects);
  stream.on_acked();
}

void Streams::on_ack(Stream& stream, const Peer& peer, Version ack, Instant now, Effects& effects) {
  if (ack <= stream.acked || ack > origins_[own_origin].watermark) return;
  stream.acked = ack;
  stream.sent = std::max(stream.sent, ack);
  stream.timeouts = 0;
  while (!stream.in_flight.empty() && stream.in_flight.front().to <= ack) {
    stream.in_flight.pop_front();
    if (stream.sent < origins_[own_origin].watermark) stream.window.on_arrived(1);
  }
  stream.retransmit_at = never;
  if (!stream.in_flight.empty()) arm_retransmission(stream, peer, now);
  send_new(stream, peer, Purpose::catch_up, Version{}, now, effects);
}

void Streams::arm_retransmission(Stream& stream, const Peer& peer, Instant now) {
  const bool patient =
      !stream.in_flight.empty() && std::all_of(stream.in_flight.begin(), stream.in_flight.end(),
                                               [](const Stream::InFlight& packet) { return packet.patient; });
  // The peer may delay its ack until it sends a delta or, for patient deltas, its next heartbeat.
  const Duration interval =
      peer.interval != Duration::zero() ? peer.interval : membership_.heartbeat_interval();
  const Duration allowance = patient ? 5 * interval / 4 : ack_allowance;
  const Duration base = std::max(retransmit_min, peer.rtt_bound() + allowance);
  const Duration backed_off = base * (std::int64_t{1} << std::min(stream.timeouts, backoff_doublings_max));
  // Keep an earlier deadline: it belongs to packets that were sent before these.
  stream.retransmit_at = std::min(stream.retransmit_at, now + std::min(backed_off, retransmit_max));
  watch(peer.origin, stream);
}

/// Schedules the next deadline of the stream. If a deadline moves later or disappears, its entry stays; when
/// its time comes, there is nothing to do.
void Streams::watch(OriginId origin, Stream& stream) {
  const Instant due = std::min(stream.retransmit_at, stream.ack_at);
  if (due >= stream.watched) return;
  if (stream.watched != never) watched_.erase({stream.watched, origin});
  watched_.emplace(due, origin);
  stream.watched = due;
}

void Streams::on_tick(Instant now, Effects& effects) {
  const Instant soon = now + ack_slack;
  while (!watched_.empty() && watched_.begin()->first <= soon) {
    const auto [due, origin] = *watched_.begin();
    const auto found = streams_.find(origin);
    const bool is_of_earlier_stream = found == streams_.end() || found->second.watched != due;
    if (due > now && !is_of_earlier_stream &&
        (found->second.retransmit_at <= soon || outbox_.next(Purpose::ack) > now))
      break;
    watched_.erase(watched_.begin());
    if (is_of_earlier_stream) continue;
    Stream& stream = found->second;
    stream.watched = never;
    const Peer* peer = membership_.find(origin);
    if (peer == nullptr || !peer->live()) continue;
    if (stream.retransmit_at <= now) {
      ++stream.timeouts;
      stream.window.on_lost();
      stream.sent = stream.acked;
      stream.in_flight.clear();
      stream.retransmit_at = never;
      send_new(stream, *peer, Purpose::retransmit, Version{}, now, effects);
    }
    if (stream.ack_at <= soon) {
      if (outbox_.may_send(Purpose::ack, now)) {
        send_ack(stream, *peer, effects);
      } else {
        stream.ack_at = outbox_.next(Purpose::ack);
      }
    }
    watch(origin, stream);
  }
}

}  // namespace starling
