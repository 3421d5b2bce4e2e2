#include "health/watches/overshoot_watch.hpp"

#include <algorithm>
#include <vector>

namespace starling {

void OvershootWatch::examine(const CountedDecision& decision, const Engine& engine, Instant now) {
  const LimitStatus& status = *decision.tightest;
  if (status.source == LimitSource::request || !has_window(status.kind()) || status.rate > 0 ||
      status.unit != LimitUnit::requests)
    return;
  const Rule& rule = engine.rules().rules[status.rule_index];
  if (rule.admission == Admission::strict || rule.count_denied == CountDenied::all || rule.lease_s > 0)
    return;
  const CounterId& id = decision.counters[static_cast<std::size_t>(&status - decision.limits.data())];
  if (id.window.end_ms() - id.window.length_ms() < ms_since_epoch(changed_at_)) return;
  next_look_ = now + std::chrono::seconds(1);
  std::vector<CounterView::Share> shares;
  engine.admin().look(id, shares);
  // A node that counts more than the limit by itself has taken reports, or has been learning.
  if (shares.size() < 2 || decision.exceeded ||
      std::ranges::any_of(shares, [&](const auto& share) { return share.hits > status.limit; }))
    return;
  found_ = {.rule = rule.name, .limit = status.limit, .passed = status.used, .admission = rule.admission};
  told_until_ = now + std::chrono::hours(1);
}

}  // namespace starling
