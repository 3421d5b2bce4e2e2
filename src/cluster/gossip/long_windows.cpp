#include "gossip/long_windows.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "gossip/repair.hpp"

namespace starling {

void LongWindows::publish(Instant now) {
  if (!can_publish()) return;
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

void LongWindows::push_continued(Purpose purpose, Instant now, Effects& effects) {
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
    streams_.broadcast(delta_, purpose, effects);
  }
}

void LongWindows::choose_origin(const CatchUp& catch_up) {
  // Not before the join has ended: the files have only the long windows, and a peer may hold short ones.
  for (const wire::Bequest& right : succession_.claims())
    if (Origin* origin = origins_.find(right.origin))
      origin->watermark = std::max(origin->watermark, right.version);
  succession_.check(
      [&](const wire::Bequest& right) { return is_contested(right, catch_up); },
      !membership_.has_neighborhood() || (membership_.everybody_listed_is_here() && catch_up.is_complete()));
  succession_.decide([this](const wire::Bequest& right) { return is_whole(right); });
  const auto& continued = succession_.continued();
  const auto index = continued ? origins_.index_of(continued->origin) : std::nullopt;
  if (!index) return;
  continued_ = *index;
  continued_sent_ = origins_[*index].watermark;
}

bool LongWindows::is_contested(const wire::Bequest& right, const CatchUp& catch_up) const {
  const Origin* origin = origins_.find(right.origin);
  if (origin != nullptr &&
      std::max({origin->watermark, origin->log.newest(), catch_up.target_of(right.origin)}) > right.version)
    return true;
  // A peer may hold later versions beyond a gap, as it does with all that it has read from files.
  if (origin != nullptr && origin->pull_theirs != 0 && origin->pull_packets_left == origin->pull_packets)
    return true;
  return std::ranges::any_of(streams_.all(), [&](const auto& item) {
    const Peer* peer = membership_.find(item.first);
    return item.second.counts_as == right.origin && peer != nullptr && peer->live();
  });
}

/// The two nodes have given the same versions to different counts, so neither watermarks nor hashes show who
/// lacks what. Therefore each gives its counts new versions, far beyond a gap and at a distance of its own.
/// There they spread like the last counts of a killed node.
std::vector<wire::DeltaEntry> LongWindows::end_clash(OriginId witness) {
  constexpr std::uint64_t distances_count = 65'521;
  constexpr std::uint64_t distance_step = std::uint64_t{1} << 26;
  const Version inherited = succession_.continued().value_or(wire::Bequest{}).version;
  succession_.renounce();
  const OriginIndex index = std::exchange(continued_, own_origin);
  Origin& origin = origins_[index];
  std::uint64_t next = origin.watermark.value + (1 + self_.value % distances_count) * distance_step;
  std::vector<wire::DeltaEntry> entries;
  origin.log.ascend(inherited, [&](Version, CounterRow counter) {
    if (++next > version_max.value) return false;
    store_.read(counter, index, entries.emplace_back(wire::DeltaEntry{.version = Version{next}}));
    return true;
  });
  origin.watermark = inherited;
  clash_ = Clash{.origin = origin.id, .witness = witness, .sent = inherited};
  return entries;
}

void LongWindows::push_clashed(Instant now, Effects& effects) {
  if (!clash_) return;
  Clash& clash = *clash_;
  const std::optional<OriginIndex> index = origins_.index_of(clash.origin);
  for (std::uint32_t packet = 0; index && clash.sent < origins_[*index].log.newest(); ++packet) {
    if (packet == Repair::pull_packets_min || !outbox_.may_send(Purpose::repair, now)) return;
    const PublishLog& log = origins_[*index].log;
    pager_.fill_page(log, *index, clash.sent, log.newest(), delta_);
    delta_.origin = clash.origin;
    delta_.partial = true;
    clash.sent = delta_.to;
    streams_.broadcast(delta_, Purpose::repair, effects);
    delta_.partial = false;
  }
  effects.notify(Notice{.kind = Notice::Kind::own_origin_from_afar, .peer = clash.witness});
  clash_.reset();
}

bool LongWindows::is_whole(const wire::Bequest& right) const {
  const Origin* origin = origins_.find(right.origin);
  const Peer* peer = membership_.find(right.origin);
  return origin != nullptr && origin->whole() >= right.version && (peer == nullptr || !peer->live());
}

void LongWindows::inherit(const wire::Bequest& right) {
  const auto index = origins_.intern(right.origin);
  if (index && *index != own_origin) succession_.claim(right);
}

void LongWindows::compose_bequests(OriginId to, wire::Heartbeat& heartbeat) {
  heartbeat.heirship = succession_.heirship();
  heartbeat.counts_as = continued_ == own_origin ? succession_.claimed() : origins_[continued_].id;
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
void LongWindows::divide_estate() {
  has_ended_ = true;
  const bool has_counted = continued_ != own_origin || has_counted_long_;
  estate_ = succession_.end(has_counted ? std::optional(origins_[continued_].watermark) : std::nullopt);
  std::vector<OriginId> heirs;
  for (const wire::Heirship wanted : {wire::Heirship::wants, wire::Heirship::knows}) {
    for (const auto& [id, stream] : streams_.all()) {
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
    return origin == nullptr || origin->whole() < right.version;
  });
}

}  // namespace starling
