/// Lets urgent hits wait for the periodic flush, as long as two nodes watch their sum.
///
/// The flush rule must assume that every node holds hits of a caller. Mostly only one or two do. So a node
/// does not publish a few urgent hits to all peers. It sends a *hint* to the two *watchers* of the counter,
/// which its key selects by rendezvous hashing. If the sum of the hints is alarming, a watcher sends an
/// *alarm* to their senders, and these publish.
///
/// A watcher owns and decides nothing, and no count travels through it. Hints and alarms have no acks. If
/// both watchers fail, hits are as late as the periodic flush.
///
/// The detour takes two more hops, which matters only for fast callers. So a counter is *hot* for a moment
/// after a peer has published it urgently, and its hits then go to all peers directly.
///
/// Source: Keralapura, Cormode, Ramamirtham, "Communication-efficient distributed monitoring of thresholded
/// counts" (2006), with coordinators for each key.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/effects.hpp"
#include "gossip/flush_pace.hpp"
#include "gossip/hint_table.hpp"
#include "gossip/outbox.hpp"
#include "gossip/publish_queue.hpp"
#include "gossip/store.hpp"
#include "membership/membership.hpp"

namespace starling {

class Watchers {
 public:
  /// All references must outlive this.
  Watchers(OriginId self, const GossipStore& store, const Membership& membership, PublishQueue& queue,
           Outbox& outbox)
      : self_(self), store_(store), membership_(membership), queue_(queue), outbox_(outbox) {}

  /// On fewer nodes two hints save too little. Between regions two more hops take too long.
  static bool are_worthwhile(std::size_t nodes_count, const Membership& membership) {
    return nodes_count >= membership.large_nodes_min() * 3 / 2 && membership.region() == 0;
  }

  /// Offers a counter whose hits are `Urgency::now`. If this returns true, queue it for the periodic flush.
  bool takes(CounterRow counter, const GossipStore::Own& own, Hits limit, Instant now);
  /// A peer has published the counter urgently.
  void heat(CounterRow counter, Instant now) {
    if (!hot_.empty()) hot_[counter.value % hot_max] = {.counter = counter, .at = now};
  }
  /// Takes the hints and alarms of a live peer.
  void on_delta(const wire::Delta& delta, Instant now);

  /// Call at each tick.
  void follow(Instant now);
  /// Sends the hints and alarms that are due. It may make counters in the queue urgent.
  void send(Instant now, Effects& effects);
  Instant next_deadline() const { return send_at_; }

 private:
  static constexpr std::size_t hot_max = 1024;
  struct Hot {
    CounterRow counter = no_counter_row;
    Instant at;
  };
  struct Addressed {
    OriginId to;
    wire::Hint hint;  // of an alarm, only `row`
    bool is_alarm = false;
  };

  bool can_wait(const GossipStore::Own& own, Hits limit) const;
  std::array<OriginId, 2> watchers_of(std::uint64_t counter) const;
  void write_hints(CounterRow counter, Instant now);
  void publish(CounterRow counter, Instant now);
  /// Returns the number of peers that were sent to.
  std::size_t send_outgoing(Effects& effects);
  void send_soon(Instant now);

  OriginId self_;
  const GossipStore& store_;
  const Membership& membership_;
  PublishQueue& queue_;
  Outbox& outbox_;
  std::vector<OriginId> candidates_;  // with this node; empty: it sends no hints
  std::vector<Hot> hot_;              // by row modulo the size; a collision only causes a hint
  HintTable table_;
  std::vector<CounterRow> unhinted_;
  std::vector<HintTable::Alarm> alarms_;
  FlushPace pace_;
  Instant send_at_ = never;
  Instant follow_at_{};
  std::uint64_t live_changes_ = 0;
  std::vector<Addressed> outgoing_;  // scratch
  wire::Delta delta_;                // scratch
};

}  // namespace starling
