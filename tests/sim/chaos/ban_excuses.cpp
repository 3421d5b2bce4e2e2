#include "chaos/ban_excuses.hpp"

#include <algorithm>

#include "chaos/visitor_rules.hpp"

namespace starling::sim {

void BanExcuses::on_admitted(NodeIndex node, std::size_t rule, const CounterId& counter) {
  callers_[rule].hits.push_back({.window = counter.window,
                                 .skew = simulation_.clock_skew(node),
                                 .is_marked = sees_slower_clock(node, rules_[rule])});
  if (rules_[rule].has_bucket()) look_for_overcharges(node, rule, counter);
}

bool BanExcuses::cover(NodeIndex node, std::size_t rule, const CounterId& counter) {
  // A forger can invent hits and failures (protocol/attacks.md).
  if (excuses_.may_count_forged_hits(rule)) return true;

  // Where only failures count, the honest caller has nothing that could be counted wrongly.
  if (!rules_[rule].count_statuses.empty()) return false;

  return excuses_.has_had_lower_limit(rule) || has_misdated_hit(node, rule, counter.window) ||
         simulation_.now() < callers_[rule].overcharged_until[node];
}

/// An estimate follows a step of over a second with the next heartbeat, and a smaller one only by and by. So
/// only for the smaller ones does the node's own estimate decide.
bool BanExcuses::sees_slower_clock(NodeIndex node, const Rule& rule) {
  const std::chrono::milliseconds skew_max(rule.limits.front().span_ms() / 10);
  for (NodeIndex other = 0; other < simulation_.nodes_count(); ++other) {
    if (!simulation_.is_up(other)) continue;
    const Peer* peer = simulation_.engine(node).membership().find(simulation_.engine(other).origin());
    if (peer == nullptr || !peer->live()) continue;
    if (-peer->clock_skew.ms() - 1 > skew_max.count()) return true;

    const Duration lead = simulation_.clock_skew(node) - simulation_.clock_skew(other);
    const bool has_heard_since = peer->last_word > excuses_.last_clock_change() + std::chrono::seconds(1);
    if (has_heard_since && lead > skew_max + std::chrono::seconds(1) + peer->rtt_bound()) return true;
  }
  return false;
}

/// A floor is too high by the hits that its writer lacks. A third node that has these hits, and that hears
/// the writer, sees no fault (protocol/README.md, "Token buckets").
void BanExcuses::look_for_overcharges(NodeIndex writer, std::size_t rule, const CounterId& counter) {
  const Limit& limit = rules_[rule].limits.front();
  const Hits known_to_writer = hits_known(writer, counter);
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const Peer* peer = simulation_.engine(node).membership().find(simulation_.engine(writer).origin());
    if (peer == nullptr || !peer->live()) continue;

    // The writer knows its new hit already, and the other node does not.
    const Hits lacked = saturating_sub(hits_known(node, counter) + 1, known_to_writer);
    if (lacked > limit.burst)
      callers_[rule].overcharged_until[node] = simulation_.now() + lacked * honest_interval_of(rules_[rule]);
  }
}

Hits BanExcuses::hits_known(NodeIndex node, const CounterId& counter) {
  std::vector<CounterView::Share> shares;
  const auto& admin = simulation_.engine(node).admin();
  return admin.look(counter, shares) + admin.look(counter.previous(), shares);
}

/// Clocks must agree (docs/accuracy.md, "Faults"). But a bucket bans nobody for a hit that a slower clock has
/// dated, or that its node has marked (protocol/counters.md, "Doubt").
bool BanExcuses::has_misdated_hit(NodeIndex node, std::size_t rule, const Window& window) const {
  const Duration skew_max = std::chrono::milliseconds(rules_[rule].limits.front().span_ms() / 10);
  const bool reads_previous = rules_[rule].has_bucket() || rules_[rule].algorithm != Algorithm::fixed_window;
  return std::ranges::any_of(callers_[rule].hits, [&](const Hit& hit) {
    const bool slides_in = reads_previous && hit.window.id.value + 1 == window.id.value;
    if (hit.window != window && !slides_in) return false;
    const Duration lead = hit.skew - simulation_.clock_skew(node);
    return rules_[rule].has_bucket() ? lead > skew_max && !hit.is_marked : std::chrono::abs(lead) > skew_max;
  });
}

}  // namespace starling::sim
