/// Publishes the counts of long windows, under the origin that this node continues.
///
/// `Succession` keeps the rights to count under an origin. This class checks them against the counts and the
/// peers, uses one, and hands them to peers when the node leaves.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/effects.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/catch_up.hpp"
#include "gossip/delta_pager.hpp"
#include "gossip/origin_table.hpp"
#include "gossip/outbox.hpp"
#include "gossip/store.hpp"
#include "gossip/streams.hpp"
#include "gossip/succession.hpp"
#include "membership/membership.hpp"
#include "wire/messages.hpp"

namespace starling {

class LongWindows {
 public:
  /// All must outlive this.
  LongWindows(OriginId self, GossipStore& store, const Membership& membership, OriginTable& origins,
              const DeltaPager& pager, Streams& streams, Outbox& outbox)
      : self_(self),
        store_(store),
        membership_(membership),
        origins_(origins),
        pager_(pager),
        streams_(streams),
        outbox_(outbox),
        succession_(self) {}

  Succession& succession() { return succession_; }
  const Succession& succession() const { return succession_; }
  /// See `Gossip::inherit`.
  void inherit(const wire::Bequest& right);
  /// Call when the join has ended.
  void choose_origin(const CatchUp& catch_up);
  /// The origin under which this node counts in long windows.
  OriginIndex continued() const { return continued_; }

  /// The counter has hits to publish.
  void add(CounterRow counter) { long_due_.push_back(counter); }
  void forget(CounterRow counter) {
    if (!long_due_.empty()) std::erase(long_due_, counter);
  }
  /// The counters that wait; one may be listed several times.
  const std::vector<CounterRow>& due() const { return long_due_; }
  /// True if counters wait, and it is decided under which origin they are published.
  bool can_publish() const { return !long_due_.empty() && succession_.decided(); }
  /// Does nothing unless `can_publish`.
  void publish(Instant now);
  /// Sends what was published under the origin that this node continues. Peers that miss it pull it.
  void push_continued(Purpose purpose, Instant now, Effects& effects);

  /// `witness` has shown that another node counts, or has counted, under the origin that this one continues.
  /// Returns this node's counts of that origin with new versions. The caller must merge them.
  [[nodiscard]] std::vector<wire::DeltaEntry> end_clash(OriginId witness);
  /// Sends the next of these counts.
  void push_clashed(Instant now, Effects& effects);

  void compose_bequests(OriginId to, wire::Heartbeat& heartbeat);
  /// See `Gossip::left_behind`.
  const std::vector<wire::Bequest>& left_behind() {
    if (!has_ended_) divide_estate();
    return estate_;
  }

 private:
  bool is_contested(const wire::Bequest& right, const CatchUp& catch_up) const;
  bool is_whole(const wire::Bequest& right) const;
  void divide_estate();

  OriginId self_;
  GossipStore& store_;
  const Membership& membership_;
  OriginTable& origins_;
  const DeltaPager& pager_;
  Streams& streams_;
  Outbox& outbox_;
  Succession succession_;
  OriginIndex continued_ = own_origin;
  Version continued_sent_;
  struct Clash {
    OriginId origin;
    OriginId witness;
    Version sent;
  };
  std::optional<Clash> clash_;        // until its counts are sent again
  bool has_counted_long_ = false;     // under its own origin
  std::vector<CounterRow> long_due_;  // counters of long windows with unpublished hits
  bool has_ended_ = false;
  std::vector<wire::Bequest> estate_;
  std::map<OriginId, std::vector<wire::Bequest>> heirs_;
  wire::Delta delta_;  // scratch
};

}  // namespace starling
