// The part of Gossip that publishes counts of long windows, under the origin that this node continues.
#include <algorithm>

#include "gossip/gossip.hpp"

namespace starling {

void Gossip::publish_long(Instant now) {
  if (!succession_.decided()) return;
  // While this node was joining, a counter may have become due several times.
  std::sort(long_due_.begin(), long_due_.end());
  long_due_.erase(std::unique(long_due_.begin(), long_due_.end()), long_due_.end());
  Origin& origin = origins_[continued_];
  has_counted_long_ = has_counted_long_ || continued_ == own_origin;
  for (const CounterRow counter : long_due_) {
    origin.watermark = Version{origin.watermark.value + 1};
    const Version before = continued_ == own_origin
                               ? store_.publish_own(counter, origin.watermark, now)
                               : store_.publish_as(counter, continued_, origin.watermark, now);
    origin.log.move(counter, before, origin.watermark);
  }
  long_due_.clear();
  if (continued_ != own_origin) origins_.note_held(continued_);
}

void Gossip::push_continued(Purpose purpose, Instant now, Effects& effects) {
  if (continued_ == own_origin) return;
  const Origin& origin = origins_[continued_];
  while (continued_sent_ < origin.watermark) {
    if (!outbox_.may_send(purpose == Purpose::urgent ? purpose : Purpose::repair, now)) {
      continued_sent_ = origin.watermark;  // the peers see by the heartbeats what they miss
      return;
    }
    pager_.fill_page(origin.log, continued_, continued_sent_, origin.watermark, delta_);
    delta_.origin = origin.id;
    delta_.partial = false;
    continued_sent_ = delta_.to;
    for (const auto& [id, stream] : streams_) {
      const Peer* peer = membership_.find(id);
      if (peer != nullptr && peer->live()) send_delta(delta_, *peer, purpose, effects);
    }
  }
}

bool Gossip::is_whole(const wire::Bequest& right) const {
  const Origin* origin = origins_.find(right.origin);
  const Peer* peer = membership_.find(right.origin);
  return origin != nullptr && origin->watermark >= right.version && (peer == nullptr || !peer->live());
}

void Gossip::inherit(const wire::Bequest& right) {
  const auto index = origins_.intern(right.origin);
  if (!index || *index == own_origin) return;
  Origin& origin = origins_[*index];
  origin.watermark = std::max(origin.watermark, right.version);
  succession_.take(right);
}

void Gossip::compose_bequests(OriginId to, wire::Heartbeat& heartbeat) {
  heartbeat.heirship = succession_.heirship();
  heartbeat.counts_as = continued_ == own_origin ? OriginId{} : origins_[continued_].id;
  heartbeat.bequests.clear();
  if (heartbeat.state != wire::NodeState::left) {
    heartbeat.bequests = succession_.hand_over(to);
    return;
  }
  if (!has_ended_) divide_estate();
  const auto heir = heirs_.find(to);
  if (heir != heirs_.end()) heartbeat.bequests = heir->second;
}

/// Gives each right to one peer that stays, first to those that join and want one.
void Gossip::divide_estate() {
  has_ended_ = true;
  const bool has_counted = continued_ != own_origin || has_counted_long_;
  estate_ = succession_.end(has_counted ? std::optional(origins_[continued_].watermark) : std::nullopt);
  std::vector<OriginId> heirs;
  for (const wire::Heirship wanted : {wire::Heirship::wants, wire::Heirship::knows}) {
    for (const auto& [id, stream] : streams_) {
      const Peer* peer = membership_.find(id);
      const bool stays = peer != nullptr && peer->live() && peer->node_state <= wire::NodeState::ready;
      if (stays && stream.heirship == wanted) heirs.push_back(id);
    }
  }
  for (const OriginId heir : heirs) {
    std::vector<wire::Bequest>& share = heirs_[heir];
    while (!estate_.empty() && share.size() < wire::bequests_per_heartbeat_max) {
      share.push_back(estate_.back());
      estate_.pop_back();
    }
  }
  // A later run of this node will trust that its files have all counts of these.
  std::erase_if(estate_, [this](const wire::Bequest& right) {
    const Origin* origin = origins_.find(right.origin);
    return origin == nullptr || origin->watermark < right.version;
  });
}

}  // namespace starling
