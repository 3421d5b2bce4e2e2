#include "strict/promises.hpp"

#include <algorithm>

namespace starling {

bool Promises::add(const CounterId& id, const Promise& promise, WallTime wall) {
  forget_some_fulfilled(wall);
  if (to_review_.size() >= counters_max) return false;

  const auto [found, is_new] = by_counter_.try_emplace(id);
  if (is_new) to_review_.push_back(id);

  OfCounter& all = found->second;
  auto* kept = std::ranges::find(all, promise.node, &Promise::node);
  if (kept == all.end()) kept = &all.emplace_back(Promise{.node = promise.node});
  kept->counts_as = promise.counts_as;
  kept->hits = std::max(kept->hits, std::min(promise.hits, component_hits_max));
  return true;
}

wire::Ceiling Promises::total(const Account& account) const {
  const auto promised_or_known = [&](const CounterId& id) { return counters_.value(id) + beyond_known(id); };
  const CounterId& id = account.counter;
  if (!outlives_window(account)) return {.current = promised_or_known(id) + unused_free_parts(account)};

  // The asker's clock may be behind, so the next window counts too.
  CounterId next = id;
  ++next.window.id.value;
  return {.current = promised_or_known(id) + promised_or_known(next),
          .previous = promised_or_known(id.previous())};
}

Hits Promises::known_hits(const Promise& promise, const CounterId& id) const {
  return allowances_.share_of(gossip_.index_of(promise.node), promise.counts_as, id);
}

Hits Promises::beyond_known(const CounterId& id) const {
  const auto found = by_counter_.find(id);
  if (found == by_counter_.end()) return 0;

  Hits sum = 0;
  for (const Promise& promise : found->second) sum += saturating_sub(promise.hits, known_hits(promise, id));
  return sum;
}

/// What the nodes may still admit without asking, beyond their promises and their known hits.
Hits Promises::unused_free_parts(const Account& account) const {
  const Hits free_part = allowances_.free_part_max(account, voters_.all().size() + 1);
  if (free_part == 0) return 0;

  std::span<const Promise> promises;
  if (const auto found = by_counter_.find(account.counter); found != by_counter_.end())
    promises = found->second;
  const auto unused_by = [&](OriginId node, OriginId counts_as) {
    const auto promise = std::ranges::find(promises, node, &Promise::node);
    const Hits known = known_hits({.node = node, .counts_as = counts_as}, account.counter);
    return saturating_sub(free_part, std::max(known, promise == promises.end() ? 0 : promise->hits));
  };

  Hits sum = unused_by(gossip_.origin_id(own_origin), gossip_.counts_as());
  for (const Voters::Voter& voter : voters_.all())
    sum += unused_by(voter.origin, gossip_.counts_as(voter.origin));
  return sum;
}

/// Looks at two counters for each new promise, so the table shrinks without a sweep.
void Promises::forget_some_fulfilled(WallTime wall) {
  for (int i = 0; i < 2 && !to_review_.empty(); ++i) {
    const CounterId id = to_review_.front();
    to_review_.pop_front();

    const bool is_over = !counters_.retention().accepts(id.window, wall);
    if (is_over || beyond_known(id) == 0)
      by_counter_.erase(id);
    else
      to_review_.push_back(id);
  }
}

}  // namespace starling
