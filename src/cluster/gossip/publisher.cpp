#include "gossip/publisher.hpp"

#include <algorithm>
#include <optional>

namespace starling {
namespace {

/// About this many counts fit into one delta.
constexpr std::size_t entries_per_datagram = 56;

}  // namespace

Publisher::Publisher(const Options& options, Parts parts, Random& random)
    : parts_(parts),
      sync_mode_(options.sync_mode),
      queue_(options.queue, random),
      watchers_(options.self, parts.store, parts.membership, queue_, parts.outbox) {}

inline Urgency Publisher::urgency_of(CounterRow counter, const Unpublished& hits, Instant now) {
  const std::uint32_t nodes_count = parts_.membership.nodes_count();
  if (is_leaving_) return Urgency::now;
  if (nodes_count == 1 || sync_mode_ == SyncMode::fixed) return Urgency::soon;

  // The less remains of the limit, the fewer hits may stay unpublished.
  const Hits unpublished = hits.own.hits - hits.own.published;
  const Hits remaining = saturating_sub(hits.limit, hits.own.value);
  const Urgency by_rule = urgency(unpublished, remaining, nodes_count);
  if (!parts_.membership.is_large()) return by_rule;

  // In a large cluster a flush costs many packets, so urgent hits may wait for the periodic one. A single
  // hit may wait if the limit would hold even if every node kept one back. More may wait if two nodes, the
  // *watchers*, are told of them by a *hint*, and raise an *alarm* when all hints together come near the
  // limit.
  queue_.set_may_hold(counter, hits.may_hold);
  if (by_rule != Urgency::now || !hits.may_hold) return by_rule;
  const bool is_small_limit = hits.limit < held_limit_per_node_max * nodes_count;
  if (is_small_limit && is_single_and_safe(unpublished, remaining, nodes_count)) return Urgency::soon;
  return watchers_.takes(counter, hits.own, hits.limit, now) ? Urgency::soon : Urgency::now;
}

void Publisher::on_admitted(CounterRow counter, const Unpublished& hits, Instant now) {
  const Urgency urgency = urgency_of(counter, hits, now);
  if (urgency == Urgency::late && hits.wait_max > Duration::zero()) {
    queue_.add_late(counter, hits.limit, now + hits.wait_max, now);
  } else {
    queue_.add(counter, hits.limit, urgency == Urgency::now, now);
  }
}

void Publisher::on_merged(CounterRow counter, bool was_urgent, Instant now) {
  if (was_urgent) watchers_.heat(counter, now);

  const std::optional<Hits> limit = queue_.limit_of_waiting(counter);
  if (!limit) return;

  // The peer's hits reduce what remains of the limit, so this node's waiting hits may have become urgent.
  // Otherwise the peers would use up the rest of the limit without knowing of them.
  const Unpublished hits{.own = parts_.store.own(counter),
                         .limit = parts_.store.is_just_corrected(counter) ? 0 : *limit,
                         .may_hold = queue_.is_held(counter)};
  const Urgency urgency = urgency_of(counter, hits, now);
  if (urgency != Urgency::late) queue_.add(counter, *limit, urgency == Urgency::now, now);
}

void Publisher::forget(CounterRow counter) {
  queue_.forget(counter);
  parts_.long_windows.forget(counter);
  parts_.streams.on_log_changed();
}

void Publisher::on_tick(Instant now, Effects& effects) {
  watchers_.follow(now);

  // These are two flushes, because only a single packet may overtake older counts on their way to a peer.
  flush_urgent(now, effects);
  flush_periodic(now, effects);
}

Instant Publisher::next_deadline() const {
  return std::min(queue_.next_deadline(), watchers_.next_deadline());
}

Instant Publisher::next_urgent() const {
  return std::min(queue_.urgent_at(), watchers_.next_deadline());
}

void Publisher::flush_urgent(Instant now, Effects& effects) {
  watchers_.send(now, effects);

  // The flush waits while this node has sent too many packets or bytes. More counters then share it.
  Outbox& outbox = parts_.outbox;
  if (queue_.urgent_at() <= now && now < pace_.next()) queue_.postpone_urgent(pace_.next());
  if (queue_.urgent_at() <= now && !outbox.may_send(Purpose::urgent, now))
    queue_.postpone_urgent(outbox.next(Purpose::urgent));

  due_.clear();
  queue_.take_urgent(now, due_);
  if (due_.empty()) return;

  // A packet goes to each peer anyway, so waiting hits of token buckets go with it, and need no urgent flush
  // later. Waiting hits of windows stay, because publishing them would make other nodes repeat their hints.
  const auto is_of_bucket = [this](CounterRow counter) {
    wire::DeltaEntry entry;
    parts_.store.read(counter, own_origin, entry);
    return entry.label.kind() == RowKind::bucket_hits;
  };
  if (Watchers::are_worthwhile(parts_.membership.nodes_count(), parts_.membership))
    queue_.take_held(saturating_sub(entries_per_datagram / 3, due_.size()), is_of_bucket, due_);

  ++parts_.counts.urgent_flushes;
  pace_.on_flush(parts_.streams.size(), parts_.streams.size(), now);
  publish_and_push(Purpose::urgent, now, effects);
}

void Publisher::flush_periodic(Instant now, Effects& effects) {
  Outbox& outbox = parts_.outbox;
  if (queue_.lazy_at() <= now && !outbox.may_send(Purpose::lazy, now))
    queue_.postpone_lazy(outbox.next(Purpose::lazy));

  // One turn takes only as many counters as the egress limit lets through to all peers.
  std::size_t counters_max = PublishQueue::lazy_per_turn_max;
  if (!parts_.streams.empty()) {
    const std::size_t datagrams_per_peer = outbox.datagrams_max(Purpose::lazy) / parts_.streams.size();
    counters_max = std::clamp(datagrams_per_peer * entries_per_datagram, entries_per_datagram, counters_max);
  }

  due_.clear();
  queue_.take_due(now, due_, counters_max);
  if (due_.empty() && !parts_.long_windows.can_publish()) return;

  ++parts_.counts.lazy_flushes;
  publish_and_push(Purpose::lazy, now, effects);
}

void Publisher::flush_everything(Instant now, Effects& effects) {
  const Version before = newest_version();
  due_.clear();
  queue_.take_all(now, due_);
  publish_due(now);

  if (newest_version() > before) push_to_all(before, Purpose::urgent, now, effects);
  parts_.long_windows.push_continued(Purpose::urgent, now, effects);
}

void Publisher::begin_leave(Instant now, Effects& effects) {
  is_leaving_ = true;
  due_.clear();
  queue_.take_all(now, due_);
  publish_due(now);

  parts_.long_windows.push_continued(Purpose::urgent, now, effects);
}

void Publisher::publish_and_push(Purpose purpose, Instant now, Effects& effects) {
  const Version before = newest_version();
  publish_due(now);

  push_to_all(before, purpose, now, effects);
  parts_.long_windows.push_continued(purpose, now, effects);
}

void Publisher::publish_due(Instant now) {
  GossipStore& store = parts_.store;
  Origin& self = parts_.origins[own_origin];
  const auto give_version = [&](CounterRow counter) {
    self.watermark = Version{self.watermark.value + 1};
    self.log.move(counter, store.publish_own(counter, self.watermark, now), self.watermark);
  };

  parts_.streams.on_log_changed();
  const bool has_companions = store.has_companions();
  for (const CounterRow counter : due_) {
    // Counts of long windows may be published under the origin of a node that has left (`succession.hpp`).
    if (store.is_long(counter)) {
      parts_.long_windows.add(counter);
      continue;
    }

    // A companion is a counter that peers must get before this one.
    while (has_companions) {
      const CounterRow companion = store.companion_of(counter);
      if (companion == no_counter_row) break;
      give_version(companion);
    }
    give_version(counter);
  }
  parts_.long_windows.publish(now);
}

void Publisher::push_to_all(Version before, Purpose purpose, Instant now, Effects& effects) {
  for (auto& [origin, stream] : parts_.streams.all()) {
    Peer* peer = parts_.membership.find(origin);
    if (peer == nullptr || !peer->live()) continue;
    if (parts_.relay.waits_for_relay(stream, *peer, before, purpose, now)) continue;
    parts_.streams.push(stream, *peer, purpose, before, now, effects);
  }
}

}  // namespace starling
