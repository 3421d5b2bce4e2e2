#include "health/watches/unmatched_requests.hpp"

#include <absl/hash/hash.h>

#include <algorithm>
#include <utility>

#include "base/shown_text.hpp"

namespace starling {
namespace {

constexpr std::size_t keys_shown_max = 8;      ///< of one descriptor
constexpr std::size_t domain_bytes_max = 256;  ///< stored; no rule has a longer domain

std::uint64_t hash_of(const Request& request) {
  std::uint64_t hash = absl::HashOf(request.domain, request.descriptors.size());
  for (const Descriptor& descriptor :
       request.descriptors.first(std::min(request.descriptors.size(), RuleKeys::descriptors_max))) {
    hash = absl::HashOf(hash, descriptor.entries.size());
    for (const Entry& entry : descriptor.entries) hash = absl::HashOf(hash, entry.key);
  }
  return hash;
}

template <class Items>
std::string keys_text(const Items& items) {
  std::string text;
  for (std::size_t i = 0; i < items.size() && i <= keys_shown_max; ++i)
    text += (i == 0 ? "" : " + ") + (i == keys_shown_max ? "..." : shown(items[i].key));
  return text;
}

}  // namespace

std::string brought_by(const Request& request) {
  std::string text;
  const std::size_t count = std::min(request.descriptors.size(), RuleKeys::descriptors_max);
  for (const Descriptor& descriptor : request.descriptors.first(count))
    if (!descriptor.entries.empty()) text += (text.empty() ? "" : ", ") + keys_text(descriptor.entries);
  return count < request.descriptors.size() ? text + ", ..." : text;
}

void UnmatchedRequests::on_rules(std::shared_ptr<const RuleSet> rules) {
  rule_keys_ = RuleKeys(std::move(rules));
  groups_ = {};
}

void UnmatchedRequests::on_request(const Request& request, Instant now) {
  const std::uint64_t hash = hash_of(request);
  for (std::size_t i = 0; i < groups_.size(); ++i)
    for (Kind& kind : groups_[i].kinds)
      if (kind.hash == hash) return count(static_cast<UnmatchedReason>(i), kind, now);
  const UnmatchedReason reason = reason_of(request);
  std::vector<Kind>& kinds = groups_[static_cast<std::size_t>(reason)].kinds;
  // The rarest kind is replaced, so invented keys do not displace the keys of most requests.
  if (kinds.size() == kinds_max)
    kinds.erase(std::min_element(kinds.begin(), kinds.end(),
                                 [](const Kind& a, const Kind& b) { return a.requests < b.requests; }));
  const std::string_view domain = request.domain.empty() ? rule_keys_.default_domain() : request.domain;
  kinds.push_back({.hash = hash,
                   .domain = std::string(domain.substr(0, domain_bytes_max)),
                   .brought = brought_by(request)});
  count(reason, kinds.back(), now);
}

UnmatchedReason UnmatchedRequests::reason_of(const Request& request) const {
  const RuleKeys::Domain* domain = rule_keys_.find(request.domain);
  if (domain == nullptr) return UnmatchedReason::domain;
  return RuleKeys::could_fit(*domain, request) ? UnmatchedReason::values : UnmatchedReason::keys;
}

void UnmatchedRequests::count(UnmatchedReason reason, Kind& kind, Instant now) {
  ++kind.requests;
  ++totals_[static_cast<std::size_t>(reason)];
  groups_[static_cast<std::size_t>(reason)].recent.add(1, now);
}

std::vector<std::string> UnmatchedRequests::asked(UnmatchedReason reason, std::string_view domain) const {
  std::vector<std::string> texts;
  if (reason == UnmatchedReason::domain) {
    for (const RuleKeys::Domain& each : rule_keys_.domains()) texts.push_back(shown(each.name));
  } else if (const RuleKeys::Domain* found = rule_keys_.find(domain)) {
    for (const Rule* rule : found->combinations)
      texts.push_back((rule->match.empty() ? "any keys" : keys_text(rule->match)) +
                      (rule->exact ? " and no other" : ""));
  }
  return texts;
}

UnmatchedViews UnmatchedRequests::views(Instant now) const {
  UnmatchedViews views;
  for (std::size_t i = 0; i < groups_.size(); ++i) {
    const auto& [recent, kinds] = groups_[i];
    if (kinds.empty()) continue;
    const Kind& top = *std::max_element(kinds.begin(), kinds.end(),
                                        [](const Kind& a, const Kind& b) { return a.requests < b.requests; });
    views[i] = {.recent = recent.at(now),
                .domain = shown(top.domain),
                .brought = top.brought,
                .asked = asked(static_cast<UnmatchedReason>(i), top.domain),
                .has_others = kinds.size() > 1,
                .quiet_for = recent.quiet_for(now)};
  }
  return views;
}

}  // namespace starling
