#include "chaos/exactness.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "sim/true_bucket.hpp"

namespace starling::sim {
namespace {

/// Under `count_statuses`, hits are given back (docs/bans.md). A bucket with `delay` admits on credit
/// (docs/accuracy.md, "The default").
bool is_exact(const Rule& rule) {
  return rule.claims_hits() && rule.count_statuses.empty() && rule.limits.front().delay_ms == 0;
}

}  // namespace

std::uint64_t Exactness::unproved_count(NodeIndex node, std::size_t rule) const {
  if (!is_exact(rules_[rule])) return 0;
  const EngineCounts counts = simulation_.engine(node).counts();

  // Each side of a partition allows a strict limit, unless the rule denies there (docs/strict.md).
  if (rules_[rule].admission == Admission::strict)
    return rules_[rule].when_isolated == WhenIsolated::deny ? 0 : counts.strict.passed_unproved;

  // The other reasons are no excuse here. Visitors can wait, are few, and have slow limits.
  // A full table shows in the decision itself.
  const ConfirmationCounts& given_up = counts.confirmation;
  return given_up[Unconfirmed::timeout] + given_up[Unconfirmed::backoff] +
         given_up[Unconfirmed::missing_node] + given_up[Unconfirmed::far_peer] +
         given_up[Unconfirmed::joining];
}

void Exactness::on_reset(std::size_t rule, const std::string& caller) {
  if (const auto found = callers_.find({rule, caller}); found != callers_.end())
    found->second.admitted.clear();
}

std::string Exactness::check(const Asked& asked, const CountedDecision& decision) {
  const Rule& rule = rules_[asked.rule];
  const LimitStatus& status = decision.limits.front();
  if (!is_exact(rule)) return {};

  Caller& caller =
      callers_.try_emplace({asked.rule, asked.caller}, Caller{.first_asked_at = asked.at}).first->second;
  if (!decision.allowed) return {};

  // One tick decides several requests, so the node's count tells only that this one may be among them.
  const bool has_given_up = unproved_count(asked.node, asked.rule) > asked.unproved_before;
  if (has_given_up && !excuses_.may_still_give_up(asked.node) && asked.at >= calm_since_)
    return fmt::format("calm: node {} lets a request pass without a proof; so far{}", asked.node,
                       reasons_of(asked.node));

  const OriginId origin = simulation_.engine(asked.node).origin();
  const CounterId& counter = decision.counters.front();
  const Hits own_count = count_known(asked.node, counter, origin);

  // A full table lets new callers pass (docs/sizing.md).
  const bool is_excused =
      !status.counted || excuses_.cover(asked.node, asked.rule) ||
      excuses_.may_lack_level(asked.node, asked.rule, counter) ||
      (rule.has_bucket() && excuses_.has_rival_floors(asked.node, counter)) ||
      excuses_.may_have_false_free_part(asked.node, asked.rule, counter, own_count) ||
      (excuses_.may_be_forged(caller.first_asked_at) && excuses_.may_count_forged_hits(asked.rule));
  caller.admitted.push_back({.node = asked.node,
                             .origin = origin,
                             .at = simulation_.now(),
                             .wall = simulation_.wall(asked.node),
                             .counter = counter,
                             .own_count = own_count,
                             .floor = floor_known(asked.node, counter),
                             .hits = status.hits,
                             .rate = status.rate,
                             .is_excused = is_excused,
                             .is_proved = !is_excused && !has_given_up});
  if (!caller.admitted.back().is_proved) return {};

  const std::string excess = check_limit(rule, status.limit, caller);
  return excess.empty() ? excess : fmt::format("exact: caller {}: {}", asked.caller, excess);
}

std::string Exactness::check_limit(const Rule& rule, Hits limit, const Caller& caller) const {
  const Admitted& last = caller.admitted.back();

  std::vector<Admitted> proved;
  std::vector<Admitted> known;
  for (const Admitted& each : caller.admitted) {
    if (!still_counts(each)) continue;
    if (each.is_proved) proved.push_back(each);
    if (&each == &last || (!each.is_excused && each.at < calm_since_)) known.push_back(each);
  }
  if (!still_counts(last)) return {};

  const Hits used = rule.has_bucket() ? used_of_bucket(rule, proved) : used_of_window(rule, proved);
  if (used > limit)
    return fmt::format("running nodes have proved {} hits of {}, the last at node {}", used, limit,
                       last.node);

  // A bucket forgives the debt of a partition (protocol/README.md, "Token buckets").
  if (last.at >= calm_since_ && !rule.has_bucket() && used_of_window(rule, known) > limit)
    return fmt::format("node {} ignores hits from the time of the faults", last.node);
  return {};
}

bool Exactness::still_counts(const Admitted& admitted) const {
  if (excuses_.may_be_forgotten(admitted.counter.window, admitted.at)) return false;
  const auto runs = [this](NodeIndex node) {
    return simulation_.is_up(node) && simulation_.engine(node).state() != EngineState::left;
  };
  if (runs(admitted.node) && simulation_.engine(admitted.node).origin() == admitted.origin) return true;

  // No claim can ask a node that has ended, so its hits count only if they have arrived (docs/accuracy.md,
  // "Faults").
  bool has_survivor = false;
  bool lacks_floor = false;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!runs(node)) continue;
    if (count_known(node, admitted.counter, admitted.origin) < admitted.own_count) return false;
    has_survivor = has_survivor || simulation_.engine(node).lifecycle().began_at() <= admitted.at;
    lacks_floor = lacks_floor || floor_known(node, admitted.counter) < admitted.floor;
  }

  // After the end of all nodes, a late packet can bring a bucket's hits back without the floor that dates
  // them.
  return admitted.own_count > 0 && (has_survivor || !lacks_floor);
}

Hits Exactness::count_known(NodeIndex node, const CounterId& counter, OriginId origin) const {
  std::vector<CounterView::Share> shares;
  simulation_.engine(node).admin().look(counter, shares);
  const auto found = std::ranges::find(shares, origin, &CounterView::Share::origin);
  return found == shares.end() ? 0 : found->hits;
}

Hits Exactness::floor_known(NodeIndex node, const CounterId& counter) const {
  std::vector<CounterView::Share> shares;
  simulation_.engine(node).admin().look(floor_of(counter), shares);
  return shares.empty() ? 0 : std::ranges::max(shares, {}, &CounterView::Share::hits).hits;
}

std::string Exactness::reasons_of(NodeIndex node) const {
  const EngineCounts counts = simulation_.engine(node).counts();
  std::string text = fmt::format(" strict {}", counts.strict.passed_unproved);
  for (std::size_t i = 0; i < unconfirmed_names.size(); ++i)
    if (counts.confirmation.unconfirmed[i] > 0)
      text += fmt::format(", {} {}", unconfirmed_names[i], counts.confirmation.unconfirmed[i]);
  return text;
}

Hits Exactness::used_of_window(const Rule& rule, const std::vector<Admitted>& all) {
  const Admitted& last = all.back();
  const Window& window = last.counter.window;
  const WallTime span_begin = last.wall - std::chrono::seconds(window.length_s);
  Hits current = 0;
  Hits previous = 0;
  for (const Admitted& each : all) {
    if (each.counter.window == window) current += each.hits;
    const bool has_rolled_out = rule.rolls() && each.wall <= span_begin;
    if (each.counter.window.id.value + 1 == window.id.value && !has_rolled_out) previous += each.hits;
  }

  if (rule.algorithm == Algorithm::fixed_window) return current;
  if (rule.rolls()) return current + previous;
  return current + previous * window.remaining_ms(last.wall) / window.length_ms();
}

Hits Exactness::used_of_bucket(const Rule& rule, const std::vector<Admitted>& all) {
  // A reload changes the rate, so earlier hits may have drained faster.
  Limit limit = rule.limits.front();
  limit.requests = all.back().rate;
  TrueBucket bucket(limit.bucket());
  for (const Admitted& each : all)
    if (each.rate == limit.requests) bucket.take(each.hits, each.wall);
  return static_cast<Hits>(std::ceil(static_cast<double>(limit.burst) - bucket.left(all.back().wall)));
}

}  // namespace starling::sim
