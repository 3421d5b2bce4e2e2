#include "gossip/succession.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void Succession::decide(const std::function<bool(const wire::Bequest&)>& is_whole) {
  if (std::exchange(decided_, true)) return;
  claims_.clear();
  const auto chosen = std::find_if(spare_.begin(), spare_.end(), is_whole);
  if (chosen == spare_.end()) return;
  continued_ = *chosen;
  spare_.erase(chosen);
}

void Succession::take(const wire::Bequest& given) {
  if (given.origin == self_ || given.origin == OriginId{} || spare_.size() >= rights_max) return;
  const auto known = turns_.find(given.origin);
  if (known != turns_.end() && known->second >= given.turn) return;  // this node has had it already
  if (known == turns_.end() && turns_.size() >= 16 * rights_max) turns_.erase(turns_.begin());
  turns_[given.origin] = given.turn;
  std::erase_if(spare_, [&](const wire::Bequest& older) { return older.origin == given.origin; });
  spare_.push_back(given);
}

void Succession::claim(const wire::Bequest& saved) {
  if (!decided_ && claims_.size() < rights_max) claims_.push_back(saved);
}

void Succession::check(const std::function<bool(const wire::Bequest&)>& is_contested, bool has_heard_all) {
  std::erase_if(spare_, is_contested);
  if (has_heard_all && std::none_of(claims_.begin(), claims_.end(), is_contested))
    for (const wire::Bequest& right : claims_) take(right);
  claims_.clear();
}

void Succession::renounce() {
  continued_.reset();
  spare_.clear();
}

void Succession::on_heirship(OriginId peer, wire::Heirship heirship) {
  if (heirship != wire::Heirship::wants) {
    given_.erase(peer);
    return;
  }
  std::vector<wire::Bequest>& given = given_[peer];
  if (!given.empty() || !decided_ || spare_.empty()) return;
  given.push_back(spare_.back());
  ++given.back().turn;
  spare_.pop_back();
}

std::vector<wire::Bequest> Succession::hand_over(OriginId peer) {
  const auto found = given_.find(peer);
  return found == given_.end() ? std::vector<wire::Bequest>{} : found->second;
}

std::vector<wire::Bequest> Succession::end(std::optional<Version> last) {
  decided_ = true;
  std::vector<wire::Bequest> left = std::move(spare_);
  spare_.clear();
  if (last) left.push_back(continued_.value_or(wire::Bequest{.origin = self_, .version = {}, .turn = 0}));
  if (last) left.back().version = *last;
  for (wire::Bequest& each : left) ++each.turn;
  return left;
}

}  // namespace starling
