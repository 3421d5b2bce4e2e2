#include "gossip/gap_targets.hpp"

#include <algorithm>

namespace starling {
namespace {

/// True if this node holds exactly the versions that a peer has listed beyond its gap.
bool has_same_versions(const Origin& origin, const wire::Holding& listed) {
  return listed.beyond == origin.log.hash_above(listed.watermark) ||
         (origin.watermark > listed.watermark && listed.beyond == origin.log.hash_above(origin.watermark));
}

/// True if this node has all that a peer has listed, on both sides of the gap.
bool has_all_listed(const Origin& origin, const wire::Holding& listed) {
  return origin.watermark >= listed.watermark && has_same_versions(origin, listed);
}

}  // namespace

bool GapTargets::is_live(OriginId node) const {
  const Peer* peer = membership_.find(node);
  return peer != nullptr && peer->live();
}

void GapTargets::note_step(Instant now) {
  ++steps_count_;
  stepped_at_ = now;
}

void GapTargets::add(OriginId peer, const wire::Holding& holding, Instant now) {
  // This node takes no counts of its own origin, nor of one that has found no row. A live origin sends all
  // its counts itself.
  const OriginIndex index = origins_.index_of(holding.origin).value_or(own_origin);
  if (holding.beyond == 0 || index == own_origin || is_live(holding.origin)) return;
  if (has_same_versions(origins_[index], holding)) return;

  const Version restored = origins_[index].restored;
  const Target target{.listed = holding,
                      .stage = restored > Version{} ? Stage::tail : Stage::whole_pass,
                      .reached = restored};
  if (targets_[holding.origin].try_emplace(peer, target).second) note_step(now);
}

void GapTargets::on_listed_again(OriginId peer, const wire::Holding& holding, Instant now) {
  const auto of_origin = targets_.find(holding.origin);
  if (of_origin == targets_.end()) return;
  ByPeer& targets = of_origin->second;
  const auto found = targets.find(peer);
  const Origin* origin = origins_.find(holding.origin);
  if (found == targets.end() || origin == nullptr) return;
  // Without a file, the whole pass began at once, and only its answers end it.
  if (origin->restored == Version{}) return;

  // With many origins or rare heartbeats, the wait is longer than `transfer_stall_max`. So each listing is a
  // step, or the join would end before the whole pass.
  if (Target& target = found->second; target.stage == Stage::waiting) {
    if (++target.listings_count == listings_before_whole_pass) target.stage = Stage::whole_pass;
    note_step(now);
  }

  if (!has_all_listed(*origin, holding)) return;
  targets.erase(found);
  if (targets.empty()) targets_.erase(of_origin);
}

void GapTargets::on_answer(const Origin& origin, const wire::Delta& delta, Instant now) {
  const auto of_origin = targets_.find(origin.id);
  if (of_origin == targets_.end()) return;
  ByPeer& targets = of_origin->second;
  const auto found = targets.find(delta.sender);
  if (found == targets.end()) return;
  Target& target = found->second;

  // Each packet has all that the peer holds in its range.
  const Version before = std::max(target.reached, origin.watermark);
  target.received.add(delta.from, delta.to);
  target.reached = target.received.advance(before);
  if (target.reached > before) note_step(now);

  // An empty range says that the peer holds no more.
  const bool has_sent_all = delta.to == delta.from && delta.from <= target.reached;
  const wire::Holding listed = target.listed;

  // The file may have holes, so the end of the tail reaches the target only if the hashes agree.
  if (target.stage == Stage::tail && !has_all_listed(origin, listed)) {
    if (!has_sent_all) return;
    target = Target{.listed = listed, .stage = Stage::waiting};
    note_step(now);
    return;
  }

  // Once the target is reached, peers that have listed the same need not be asked.
  if (!has_sent_all && (target.reached <= listed.watermark || !has_same_versions(origin, listed))) return;
  std::erase_if(targets, [&](const auto& item) { return item.second.listed == listed; });
  if (targets.empty()) targets_.erase(of_origin);
}

void GapTargets::follow() {
  for (auto next = targets_.begin(); next != targets_.end();) {
    // In a flood each full table has its gap at the first count that it has refused, and other counts beyond
    // it. If this table is full too, it would only refuse those. A file leaves the gap at the very beginning.
    const Origin* origin = origins_.find(next->first);
    const bool is_full = origin != nullptr && origin->refetch.is_wanted();
    std::erase_if(next->second, [&](const auto& item) {
      return !is_live(item.first) || (is_full && item.second.listed.watermark > Version{});
    });
    next = next->second.empty() || is_live(next->first) ? targets_.erase(next) : std::next(next);
  }
}

void GapTargets::drop_if_stalled(Instant now) {
  if (now >= stepped_at_ + transfer_stall_max) targets_.clear();
}

std::optional<GapTargets::Question> GapTargets::question(const Origin& origin, OriginId peer) const {
  const auto of_origin = targets_.find(origin.id);
  if (of_origin == targets_.end()) return std::nullopt;
  const auto found = of_origin->second.find(peer);
  if (found == of_origin->second.end()) return std::nullopt;
  const Target& target = found->second;
  if (target.stage == Stage::waiting) return std::nullopt;
  return Question{
      .peer = peer, .after = std::max(target.reached, origin.watermark), .hash = target.listed.beyond};
}

std::optional<GapTargets::Question> GapTargets::question(const Origin& origin) const {
  const auto of_origin = targets_.find(origin.id);
  if (of_origin == targets_.end()) return std::nullopt;
  const ByPeer& targets = of_origin->second;
  const auto tail =
      std::ranges::find(targets, Stage::tail, [](const auto& item) { return item.second.stage; });
  return question(origin, (tail == targets.end() ? targets.begin() : tail)->first);
}

}  // namespace starling
