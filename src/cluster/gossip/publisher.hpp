/// Decides when this node's own counts are published, gives them their versions, and hands them to the
/// streams.
///
/// A counter with unpublished hits waits in a queue (`publish_queue.hpp`). Far from its limit it waits for
/// the periodic flush. Near the limit it is *urgent*, and goes out within a millisecond (`flush_rule.hpp`).
/// Hits of peers bring the limit nearer too, so each merged count can make a waiting counter urgent.
///
/// Two things bound the number of packets. Urgent flushes have a maximum rate (`flush_pace.hpp`). And a large
/// cluster first tells only two nodes of a few urgent hits (`watchers.hpp`).
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/effects.hpp"
#include "base/random.hpp"
#include "gossip/flush_pace.hpp"
#include "gossip/flush_rule.hpp"
#include "gossip/gossip_counts.hpp"
#include "gossip/long_windows.hpp"
#include "gossip/origin_table.hpp"
#include "gossip/outbox.hpp"
#include "gossip/publish_queue.hpp"
#include "gossip/region_relay.hpp"
#include "gossip/store.hpp"
#include "gossip/streams.hpp"
#include "gossip/watchers.hpp"
#include "membership/membership.hpp"

namespace starling {

class Publisher {
 public:
  struct Options {
    OriginId self;
    PublishQueue::Options queue;
    SyncMode sync_mode = SyncMode::adaptive;
  };
  /// All of them must outlive the publisher.
  struct Parts {
    GossipStore& store;
    Membership& membership;
    OriginTable& origins;
    Streams& streams;
    RegionRelay& relay;
    LongWindows& long_windows;
    Outbox& outbox;
    GossipCounts& counts;
  };
  Publisher(const Options& options, Parts parts, Random& random);

  /// A counter in which this node has hits that its peers do not know yet.
  struct Unpublished {
    GossipStore::Own own;
    Hits limit = 0;         ///< the limit that applies to the counter
    Duration wait_max{};    ///< how long its hits may stay unpublished while they change no decision
    bool may_hold = false;  ///< a large cluster may keep a single hit back, or send only hints
  };
  /// Call after this node has admitted hits in `counter`.
  void on_admitted(CounterRow counter, const Unpublished& hits, Instant now);
  /// Call after a count of another node has been merged into `counter`. `was_urgent`: its sender thought so.
  void on_merged(CounterRow counter, bool was_urgent, Instant now);
  /// Takes the hints and alarms in a delta of a live peer (`watchers.hpp`).
  void on_hints(const wire::Delta& delta, Instant now) { watchers_.on_delta(delta, now); }
  /// Call when this node's share of the counter is removed.
  void forget(CounterRow counter);

  /// Flushes all counters that are due.
  void on_tick(Instant now, Effects& effects);
  Instant next_deadline() const;
  /// Flushes only the urgent ones.
  void flush_urgent(Instant now, Effects& effects);
  Instant next_urgent() const;
  /// Flushes all counters, due or not.
  void flush_everything(Instant now, Effects& effects);
  /// Publishes all counters, and from now on each hit at once. The caller sends what the streams then lack.
  void begin_leave(Instant now, Effects& effects);

  const PublishQueue& queue() const { return queue_; }

 private:
  /// This may hand the counter to the watchers.
  Urgency urgency_of(CounterRow counter, const Unpublished& hits, Instant now);
  void flush_periodic(Instant now, Effects& effects);
  /// Gives each counter in `due_` the next version.
  void publish_due(Instant now);
  /// Sends the versions above `before` to all live peers.
  void push_to_all(Version before, Purpose purpose, Instant now, Effects& effects);
  void publish_and_push(Purpose purpose, Instant now, Effects& effects);
  Version newest_version() const { return parts_.origins[own_origin].watermark; }

  Parts parts_;
  SyncMode sync_mode_;
  PublishQueue queue_;
  Watchers watchers_;
  FlushPace pace_;  // of urgent flushes
  bool is_leaving_ = false;
  std::vector<CounterRow> due_;  // the counters of the running flush
};

}  // namespace starling
