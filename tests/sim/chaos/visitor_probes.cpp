#include "chaos/visitor_probes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "chaos/visitor_rules.hpp"
#include "sim/true_bucket.hpp"

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// On a healthy network, all nodes know a count after this time.
constexpr Duration known_within = milliseconds(1500);
constexpr Duration meeting_poll = milliseconds(200);
/// Packets are held back until all views agree. Nodes that took each other for dead then have to meet again.
constexpr Duration meet_again_within = seconds(5);

}  // namespace

void VisitorProbes::expect_calm() {
  if (may_lack_proofs()) return;

  // An address that has never answered gets heartbeats ever more rarely (protocol/membership.md,
  // "Discovery"). And a joining node confirms nothing (docs/accuracy.md, "The default").
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    const Engine& engine = simulation_.engine(node);
    if (engine.membership().nodes_count() < simulation_.nodes_count() ||
        engine.state() == EngineState::joining)
      return simulation_.at(simulation_.now() + meeting_poll,
                            [probes = *this]() mutable { probes.expect_calm(); });
  }
  simulation_.at(simulation_.now() + known_within, [&visitors = visitors_] { visitors.demand_proofs(); });
}

void VisitorProbes::run() {
  idle(meet_again_within);
  visitors_.check_rest(simulation_);

  if (waits_for_forged_records()) return;
  if (!may_lack_proofs()) visitors_.demand_proofs();
  for (std::size_t index = 0; index < visitors_.rules().size() && visitors_.failure().empty(); ++index)
    probe_rule(index);
}

/// A full table cannot count a new caller (docs/sizing.md).
void VisitorProbes::fail(const Visitor& visitor, std::string_view what) {
  if (visitors_.excuses().last_refusal() < began_at_) visitors_.fail(simulation_, visitor.rule, what);
}

void VisitorProbes::probe_rule(std::size_t index) {
  const Rule& rule = visitors_.rules()[index];
  const Limit& limit = rule.limits.front();
  began_at_ = simulation_.now();
  if (rule.when_isolated == WhenIsolated::deny && visitors_.excuses().misses_broken_address()) return;
  probe_limit({.rule = index, .name = "new", .status = 0});

  // A request that has waited for an eighth of the limit's time begins no ban (protocol/counters.md,
  // "Doubt").
  const bool waits_too_long = has_regions() && rule.admission == Admission::strict && limit.span_ms() < 4000;
  if (!rule.ban_s.empty() && !waits_too_long) probe_ban({.rule = index, .name = "offender"});

  // An old caller has its whole limit again after two windows. That takes too long for a long window or a
  // ban.
  const seconds window(limit.burst > 0 ? limit.bucket().window_s() : limit.window_s);
  if (visitors_.excuses().has_early_hits(index) || !rule.ban_s.empty() || window > seconds(10)) return;
  idle(2 * window);
  probe_limit({.rule = index, .name = "0", .status = 0});
}

/// A forged heartbeat can announce records that its sender does not have. A starting node then waits for them
/// (protocol/attacks.md).
bool VisitorProbes::waits_for_forged_records() {
  if (visitors_.scene() != Scene::forged) return false;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (simulation_.engine(node).state() == EngineState::joining) return true;
  return false;
}

bool VisitorProbes::has_regions() {
  const std::size_t nodes_each = simulation_.network().regions().nodes_each;
  return nodes_each != 0 && nodes_each < simulation_.nodes_count();
}

/// Bad weather can make the way to a region shorter for a while. A node then keeps its estimate of a clock
/// that was wrong, and doubts its buckets (protocol/README.md, "Token buckets").
bool VisitorProbes::misjudges_far_clock(NodeIndex node, const Rule& rule) {
  if (!has_regions() || !rule.has_bucket()) return false;
  return std::ranges::any_of(simulation_.engine(node).membership().peers(), [&](const auto& item) {
    const Peer& peer = item.second;
    const bool has_longer_way = peer.rtt && *peer.rtt > peer.rtt_least + milliseconds(50);
    return peer.live() && has_longer_way &&
           std::cmp_greater(std::abs(peer.clock_skew.ms()), rule.limits.front().span_ms() / 10);
  });
}

/// A far peer turns confirming off (docs/accuracy.md, "The default"). So does a missing member.
bool VisitorProbes::may_lack_proofs() {
  return has_regions() || visitors_.excuses().misses_broken_address();
}

/// The exceptions of a confirmed limit are in docs/accuracy.md, "The default".
bool VisitorProbes::is_exact(const Rule& rule) {
  if (rule.admission != Admission::confirmed) return rule.admission == Admission::strict;
  if (has_regions() || rule.limits.front().delay_ms > 0) return false;

  // An invented peer stays alive for minutes, and answers no claim (protocol/attacks.md).
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (simulation_.engine(node).membership().nodes_count() > simulation_.nodes_count()) return false;
  return true;
}

void VisitorProbes::probe_limit(const Visitor& visitor) {
  if (rule_of(visitor).limits.front().burst > 0)
    probe_bucket(visitor);
  else if (is_exact(rule_of(visitor)))
    probe_window(visitor);
}

void VisitorProbes::probe_window(const Visitor& visitor) {
  // All volleys must fall into one window.
  const Limit& limit = rule_of(visitor).limits.front();
  const WallTime wall = simulation_.wall(0);
  const milliseconds left(Window::at(wall, limit.window_s).remaining_ms(wall));
  if (left < milliseconds(2500)) idle(left + milliseconds(1));

  // Between regions, the attempts of a claim can outlast `strict_wait`. Its requests are then denied as
  // `unproved` (docs/strict.md), and later ones get the hits.
  const int volleys_max = has_regions() ? 4 : 1;
  Hits passed = 0;
  for (int round = 0; round < volleys_max; ++round) {
    volley(visitor, saturating_sub(limit.requests + surplus_of(rule_of(visitor)), passed), {});
    passed += tally_.passed();
    if (tally_.unproved == 0) break;
  }

  if (passed != limit.requests)
    fail(visitor, fmt::format("window: caller {} gets {} hits; {} are unproved", visitor.name, passed,
                              tally_.unproved));
}

/// Sends three volleys: one for the burst, and two for what the bucket has gained meanwhile.
void VisitorProbes::probe_bucket(const Visitor& visitor) {
  const Rule& rule = rule_of(visitor);
  const Bucket bucket = rule.limits.front().bucket();
  TrueBucket truth(bucket);

  // An optimistic bucket may exceed its burst by an eighth and one request, and by the hits that are on their
  // way (protocol/README.md, "Token buckets"). So it gets each volley at a single node.
  const bool is_proved = is_exact(rule);
  const double excess_max = is_proved ? 0 : static_cast<double>(bucket.burst) / 8 + 1;

  for (int round = 0; round < 3; ++round) {
    const auto due = static_cast<Hits>(std::max(std::floor(truth.left(simulation_.wall(0))), 0.0));
    const auto only =
        is_proved ? std::nullopt : std::optional(visitors_.random().below(simulation_.nodes_count()));
    volley(visitor, due + surplus_of(rule), only);

    double excess = 0;
    for (const WallTime at : tally_.passed_at) {
      truth.take(1, at);
      excess = std::max(excess, -truth.left(at));
    }

    // Between regions, requests can be denied as `unproved`, as in `probe_window`.
    const Hits excused = has_regions() ? tally_.unproved : 0;
    if (excess > excess_max || tally_.passed() + excused < due)
      return fail(visitor,
                  fmt::format("bucket: in volley {}, caller {} gets {} hits, and {} are due; {} are unproved",
                              round, visitor.name, tally_.passed(), due, tally_.unproved));
    idle(known_within + milliseconds(visitors_.random().below(1500)));
  }
}

void VisitorProbes::probe_ban(const Visitor& visitor) {
  const Rule& rule = rule_of(visitor);
  const NodeIndex home = visitors_.random().below(simulation_.nodes_count());
  const std::uint64_t ignored_before = visitors_.ignored_reports_count();

  // A node that doubts its counts bans later (protocol/counters.md, "Doubt"), but never before the limit is
  // used up.
  Hits passed = 0;
  tally_ = {};
  for (int round = 0; round < 30 && !tally_.banned_at; ++round) {
    idle(milliseconds(150));
    volley(visitor, size_of(rule) + 10, home);
    passed += tally_.passed();
  }

  // A forged packet can say that a lease has come back, so that its failure does not count
  // (protocol/attacks.md).
  if (visitors_.scene() == Scene::forged && visitors_.ignored_reports_count() > ignored_before) return;
  if (!tally_.banned_at && misjudges_far_clock(home, rule)) return;
  if (!tally_.banned_at || passed < size_of(rule))
    return fail(visitor, fmt::format("ban: a flood at node {} gets {} hits, and is {}banned", home, passed,
                                     tally_.banned_at ? "" : "not "));

  // A ban ends with a whole second.
  probe_end_of_ban(visitor, std::chrono::floor<seconds>(*tally_.banned_at) + seconds(rule.ban_s.front()));
}

void VisitorProbes::probe_end_of_ban(const Visitor& visitor, WallTime ends_at) {
  for (const WallTime at : {simulation_.wall(0) + milliseconds(1000), ends_at - milliseconds(1), ends_at}) {
    idle(at - simulation_.wall(0));
    for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
      if (is_banned(node, visitor) != (at < ends_at))
        fail(visitor, fmt::format("ban: node {} is wrong {} ms before its end", node,
                                  (ends_at - at) / milliseconds(1)));

      // Further requests must not prolong the ban.
      if (at < ends_at - seconds(1)) visitors_.ask(simulation_, node, visitor, 1, {});
    }
  }
}

void VisitorProbes::volley(const Visitor& visitor, Hits count, std::optional<NodeIndex> only) {
  tally_ = {};
  for (Hits i = 0; i < count; ++i) {
    const NodeIndex node = only.value_or(i % simulation_.nodes_count());
    visitors_.ask(simulation_, node, visitor, 1, [this, node](const CountedDecision& decision) {
      const LimitStatus& status = decision.limits.front();
      if (decision.allowed) tally_.passed_at.push_back(simulation_.wall(node));
      if (status.denial == Denial::unproved) ++tally_.unproved;
      if (status.begins_ban > 0 && !tally_.banned_at) tally_.banned_at = simulation_.wall(node);
    });
  }

  const Instant deadline = simulation_.now() + 2 * strict_wait_default;
  if (!simulation_.run_until([this] { return !visitors_.has_undecided(); }, deadline, milliseconds(5)))
    visitors_.fail(simulation_, visitor.rule, "wait: a request of a new caller is not decided");
}

Hits VisitorProbes::surplus_of(const Rule& rule) const {
  // A denial would begin a ban.
  return rule.ban_s.empty() ? 2 * simulation_.nodes_count() : 0;
}

bool VisitorProbes::is_banned(NodeIndex node, const Visitor& visitor) {
  const starling::Entry entry{.key = rule_of(visitor).name, .value = visitor.name};
  const Descriptor descriptor{.entries = std::span(&entry, 1)};
  const CountedDecision decision = simulation_.engine(node).peek(
      {.descriptors = std::span(&descriptor, 1), .hits = 0}, simulation_.now(), simulation_.wall(node));
  return !decision.allowed && decision.limits.front().denial == Denial::banned;
}

}  // namespace starling::sim
