#include "rules/caller_lists.hpp"

namespace starling {

void CallerLists::add(std::string_view principal, std::span<const Matcher> match, Listed lists) {
  if (match.empty()) {
    if (const auto fingerprint = Fingerprint::parse(principal))
      by_fingerprint_[fingerprint->value].add(lists);
    else if (!principal.empty())
      by_principal_[principal].add(lists);  // an empty value names no caller
    return;
  }
  by_match_.add(match, static_cast<std::uint32_t>(lists_.size()));
  lists_.push_back(lists);
}

void CallerLists::clear() {
  by_principal_.clear();
  by_fingerprint_.clear();
  by_match_.clear();
  lists_.clear();
}

Listed CallerLists::find_listed(const Rule& rule, const Descriptor& descriptor) const {
  Listed listed = find_match(descriptor);
  if (by_principal_.empty() && by_fingerprint_.empty()) return listed;
  for_each_caller_key(rule, [&](std::string_view key) {
    if (const Entry* entry = find_entry(descriptor, key)) listed.add(find_principal(*entry));
  });
  return listed;
}

Listed CallerLists::find(const Descriptor& descriptor) const {
  Listed listed = find_match(descriptor);
  for (const Entry& entry : descriptor.entries) listed.add(find_principal(entry));
  return listed;
}

Listed CallerLists::find_principal(const Entry& entry) const {
  const auto found = by_principal_.find(entry.value);
  Listed listed = found == by_principal_.end() ? Listed{} : found->second;
  if (by_fingerprint_.empty()) return listed;
  const auto secret = by_fingerprint_.find(Fingerprint::of_value(entry).value);
  if (secret != by_fingerprint_.end()) listed.add(secret->second);
  return listed;
}

Listed CallerLists::find_match(const Descriptor& descriptor) const {
  Listed listed;
  by_match_.for_each_fitting(descriptor, [&](std::uint32_t id) { listed.add(lists_[id]); });
  return listed;
}

}  // namespace starling
