#include "membership/address_book.hpp"

#include <algorithm>
#include <utility>

namespace starling {

std::size_t AddressBook::on_resolved(std::span<const Endpoint> listed, Instant now) {
  for (auto& [endpoint, candidate] : candidates_)
    if (!std::exchange(candidate.in_dns, false)) candidate.listed_since = never;
  std::size_t fresh = 0;
  for (const Endpoint& endpoint : listed) {
    if (Candidate* known = find(endpoint))
      known->in_dns = true;
    else
      ++fresh;
  }
  // Addresses that are known only from heartbeats must not keep out those that DNS lists.
  if (candidates_.size() + fresh > candidates_max)
    std::erase_if(candidates_, [](const auto& item) { return !item.second.worth_asking(); });
  std::size_t refused = 0;
  for (const Endpoint& endpoint : listed) {
    Candidate* candidate = learn(endpoint, now);
    if (candidate == nullptr) {
      ++refused;
      continue;
    }
    candidate->in_dns = true;
    candidate->last_vouched = now;
    if (candidate->listed_since != never) continue;
    candidate->listed_since = now;
    if (has_listed_) candidate->absence.on_listed(now);
  }
  has_listed_ = has_listed_ || !listed.empty();
  return refused;
}

void AddressBook::retry_unproven(Duration pause) {
  for (auto& [endpoint, candidate] : candidates_) {
    if (!candidate.in_dns || candidate.proven || candidate.is_own()) continue;
    candidate.next_heartbeat = std::min(candidate.next_heartbeat, candidate.last_heartbeat + pause);
    candidate.unanswered_count = std::min(candidate.unanswered_count, Candidate::tries_before_backoff);
  }
}

Candidate* AddressBook::learn(const Endpoint& endpoint, Instant now) {
  const auto found = candidates_.find(endpoint);
  if (found != candidates_.end()) return &found->second;
  if (candidates_.size() >= candidates_max) return nullptr;
  Candidate candidate;
  candidate.last_vouched = now;
  candidate.next_heartbeat = now;
  return &candidates_.emplace(endpoint, candidate).first->second;
}

Candidate* AddressBook::learn_alive(const Endpoint& endpoint, Instant now) {
  Candidate* known = find(endpoint);
  if (known != nullptr) return known;
  if (candidates_.size() >= candidates_max && !give_up_a_silent_one()) return nullptr;
  return learn(endpoint, now);
}

bool AddressBook::give_up_a_silent_one() {
  auto next = candidates_.lower_bound(hand_);
  for (std::size_t looked = 0; looked < looked_through_max && !candidates_.empty(); ++looked) {
    if (next == candidates_.end()) next = candidates_.begin();
    const auto at = next++;
    if (!at->second.silent()) continue;
    hand_ = next == candidates_.end() ? Endpoint{} : next->first;
    candidates_.erase(at);
    return true;
  }
  hand_ = next == candidates_.end() ? Endpoint{} : next->first;
  return false;
}

Candidate* AddressBook::find(const Endpoint& endpoint) {
  const auto found = candidates_.find(endpoint);
  return found == candidates_.end() ? nullptr : &found->second;
}

const Candidate* AddressBook::find(const Endpoint& endpoint) const {
  const auto found = candidates_.find(endpoint);
  return found == candidates_.end() ? nullptr : &found->second;
}

bool AddressBook::heard_at(const Address& address, OriginId origin, bool proven) const {
  auto next = candidates_.lower_bound(Endpoint{.address = address, .port = 0});
  for (; next != candidates_.end() && next->first.address == address; ++next)
    if (next->second.origin == origin && (next->second.proven || !proven)) return true;
  return false;
}

}  // namespace starling
