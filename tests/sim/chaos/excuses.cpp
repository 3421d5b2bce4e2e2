#include "chaos/excuses.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "counter/row_ids.hpp"

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration look_interval = milliseconds(20);
/// A limit is exact "from two seconds after all nodes have the change" (docs/accuracy.md, "Strict limits").
constexpr Duration limits_settle_within = seconds(2);
/// A claim that began under a wrong clock has ended after this time.
constexpr Duration claims_end_within = strict_wait_default;
/// Nodes notice false versions and false peers only after some heartbeats.
constexpr Duration forgeries_fade_within = seconds(4);

/// A node that has been paused reads the packets that have piled up within this time.
constexpr Duration backlog_is_read_within = seconds(1);

/// A few answers, each with a patience of up to 2 s.
constexpr Duration slow_pulls_end_within = seconds(10);

/// A request waits 50 ms in vain, and the next ones do not try for 500 ms.
constexpr Duration wait_and_backoff = milliseconds(550);

/// Clocks must agree within a tenth of a window (docs/accuracy.md, "Faults"). In all but fixed windows, any
/// skew can add hits (protocol/README.md, "Confirmed limits" and "Token buckets").
Duration skew_max_of(const Rule& rule) {
  if (rule.has_bucket() || rule.algorithm != Algorithm::fixed_window) return {};
  return Duration(seconds(rule.limits.front().window_s)) / 10;
}

std::uint32_t window_s_of(const Rule& rule) {
  const Limit& limit = rule.limits.front();
  return rule.has_bucket() ? limit.bucket().window_s() : limit.window_s;
}

WallTime begin_of(const Window& window) {
  return WallTime(milliseconds(window.end_ms() - window.length_ms()));
}

/// A window that slides or rolls also reads the previous one, and a bucket carries a debt for four windows
/// (protocol/README.md, "Token buckets").
Duration hits_count_for(const Rule& rule) {
  const seconds window(window_s_of(rule));
  if (rule.has_bucket()) return 5 * window;
  return rule.algorithm == Algorithm::fixed_window ? window : 2 * window;
}

/// Of the windows whose claims are also about the next window.
std::set<std::uint32_t> sliding_lengths_s(const RuleSet& set) {
  std::set<std::uint32_t> lengths_s;
  for (const Rule& rule : set.rules) {
    if (rule.lease_s > 0) lengths_s.insert(call_window_s(rule.lease_s));
    for (const Limit& limit : rule.limits) {
      if (limit.burst > 0)
        lengths_s.insert(limit.bucket().window_s());
      else if (rule.algorithm != Algorithm::fixed_window)
        lengths_s.insert(limit.window_s);
    }
  }
  return lengths_s;
}

bool runs_elsewhere(Simulation& simulation, OriginId origin, NodeIndex than) {
  for (NodeIndex node = 0; node < simulation.nodes_count(); ++node)
    if (node != than && simulation.is_up(node) && simulation.engine(node).origin() == origin) return true;
  return false;
}

}  // namespace

Excuses::Excuses(Simulation& simulation, Scene scene, const std::vector<Rule>& rules,
                 bool has_low_egress_limit)
    : simulation_(simulation),
      scene_(scene),
      rules_(rules),
      has_low_egress_limit_(has_low_egress_limit),
      discords_(rules.size()),
      skews_(simulation.nodes_count()) {
  watch();
}

void Excuses::on_planned(const PlannedFault& plan) {
  const Instant begin = simulation_.now() + plan.begin;
  if (const auto node = plan.fault->foreign_node())
    foreign_pods_.push_back({.node = *node, .begin = begin, .end = simulation_.now() + plan.end});
  has_replays_ = has_replays_ || plan.fault->replays_packets();
  if (scene_ == Scene::forged && plan.fault->falsifies_packets())
    forgeries_.push_back({.begin = begin, .end = simulation_.now() + plan.end + forgeries_fade_within});
}

bool Excuses::cover(NodeIndex node, std::size_t rule) {
  look();
  const Discord& discord = discords_[rule];
  if (simulation_.now() < std::max(discord.clocks_until, discord.limits_until)) return true;
  return is_foreign(node) || is_unaware(node);
}

/// These causes are in protocol/README.md, "Confirmed limits", and in protocol/attacks.md.
bool Excuses::may_still_give_up(NodeIndex node) {
  // A volley has used up a low egress limit.
  look_at_egress();
  if (simulation_.now() <= egress_limited_at_ + wait_and_backoff) return true;

  // That limit also makes a pull beyond a gap so slow that it holds up the pull which would close the gap.
  const bool lacks_counts = simulation_.engine(node).gossip().catch_up().lacks_counts();
  if (lacks_counts && simulation_.now() <= egress_limited_at_ + slow_pulls_end_within) return true;

  // A node without room for a count cannot take it from an answer.
  look_at_tables();
  if (simulation_.now() <= count_refused_at_ + wait_and_backoff) return true;

  if (scene_ == Scene::forged && has_false_view_of_members(node)) return true;

  // An attacker has redirected a heartbeat, so the node takes its own address for a missing member.
  if (scene_ == Scene::sealed && !simulation_.engine(node).membership().lists_self()) return true;

  // Answers have the hits of the next window too, which the askers do not read yet.
  look_for_early_windows();
  return has_early_hits_in_next_window(node);
}

/// A forger can invent peers, make real ones seem far or old, and leave members that never answer.
bool Excuses::has_false_view_of_members(NodeIndex node) {
  const Membership& membership = simulation_.engine(node).membership();
  return membership.nodes_count() != simulation_.nodes_count() ||
         membership.known_count() != simulation_.nodes_count() || membership.region() != 0;
}

/// One rule whose requests wait in vain makes the node back off for all.
bool Excuses::has_early_hits_in_next_window(NodeIndex node) const {
  const WallTime wall = simulation_.true_wall();
  const std::set<std::uint32_t> lengths_s = sliding_lengths_s(simulation_.engine(node).rules());
  return std::ranges::any_of(early_windows_, [&](const Window& window) {
    return lengths_s.contains(window.length_s) && begin_of(window) - seconds(window.length_s) <= wall &&
           wall <= begin_of(window) + wait_and_backoff;
  });
}

bool Excuses::has_early_hits(std::size_t rule) {
  look_for_early_windows();
  const Window current = Window::at(simulation_.true_wall(), window_s_of(rules_[rule]));
  return std::ranges::any_of(early_windows_, [&](const Window& window) {
    return window.length_s == current.length_s && window.id.value > current.id.value;
  });
}

Instant Excuses::last_clock_change() {
  look();
  return clock_changed_at_;
}

Instant Excuses::last_refusal() {
  look_at_tables();
  return std::max(count_refused_at_, ban_refused_at_);
}

bool Excuses::has_had_lower_limit(std::size_t rule) {
  look();
  return simulation_.now() < discords_[rule].lower_limit_until;
}

/// A forger can date its counts three windows ahead.
bool Excuses::may_count_forged_hits(std::size_t rule) const {
  const Duration ahead_max = 3 * seconds(window_s_of(rules_[rule]));
  return may_be_forged(simulation_.now() - hits_count_for(rules_[rule]) - ahead_max);
}

/// A node whose clock jumps ahead by a window can forget counts (docs/accuracy.md, "Faults").
bool Excuses::may_be_forgotten(const Window& window, Instant admitted_at) const {
  if (admitted_at > clock_was_ahead_at_ + claims_end_within) return false;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (simulation_.may_have_forgotten(node, window)) return true;
  return false;
}

/// A floor is relative to all hits before it, also to those of a node that is gone, which no claim can ask
/// (protocol/README.md, "Token buckets").
bool Excuses::may_lack_level(NodeIndex node, std::size_t rule, const CounterId& hits) const {
  const auto lacks_hits_of_gone_node = [&](const CounterId& id) {
    if (!simulation_.has_refused(node, id)) return false;
    return std::ranges::any_of(simulation_.ledger().find(id)->entry.by_origin, [&](const auto& share) {
      return !runs_elsewhere(simulation_, share.origin, simulation_.nodes_count());
    });
  };
  return rules_[rule].has_bucket() &&
         (lacks_hits_of_gone_node(hits) || lacks_hits_of_gone_node(hits.previous()));
}

/// Each of these floors forgives the other node's hits (protocol/README.md, "Token buckets").
bool Excuses::has_rival_floors(NodeIndex node, const CounterId& hits) const {
  const auto has_own_floor = [&](NodeIndex each) {
    if (!simulation_.is_up(each)) return false;
    std::vector<CounterView::Share> shares;
    simulation_.engine(each).admin().look(provisional_floor_of(hits), shares);
    return std::ranges::count(shares, simulation_.engine(each).origin(), &CounterView::Share::origin) > 0;
  };
  if (!may_lack_counts(node) || !has_own_floor(node)) return false;
  for (NodeIndex other = 0; other < simulation_.nodes_count(); ++other)
    if (other != node && has_own_floor(other)) return true;
  return false;
}

/// Only then does a node write provisional floors (protocol/counters.md, "Buckets and bans").
bool Excuses::may_lack_counts(NodeIndex node) const {
  const Engine& engine = simulation_.engine(node);
  return engine.state() == EngineState::joining || engine.membership().isolated() ||
         simulation_.now() <= simulation_.awake_since(node) + backlog_is_read_within ||
         !engine.gossip().catch_up().is_complete();
}

/// Only its peers' hits tell a new node that it has no free part (protocol/README.md, "Strict limits").
bool Excuses::may_have_false_free_part(NodeIndex node, std::size_t rule, const CounterId& hits,
                                       Hits own_count) const {
  if (rules_[rule].has_bucket() || rules_[rule].algorithm != Algorithm::fixed_window) return false;
  const Hits free_part =
      rules_[rule].limits.front().requests / 2 / simulation_.engine(node).membership().nodes_most();
  return own_count <= free_part && simulation_.has_refused(node, hits);
}

/// Whoever has the key can refund any count, and answer claims (protocol/attacks.md).
bool Excuses::may_be_forged(Instant first_asked_at) const {
  return std::ranges::any_of(forgeries_, [&](const Forgery& forgery) {
    return forgery.begin <= simulation_.now() && first_asked_at < forgery.end;
  });
}

/// An address that does not work any more becomes a missing member if the heartbeat of another run is forged
/// or replayed from there, after its own node has started (protocol/attacks.md).
bool Excuses::misses_broken_address() const {
  const bool has_attacker = scene_ == Scene::sealed || scene_ == Scene::forged || has_replays_;
  if (!simulation_.is_dual_stack() || !has_attacker) return false;
  const auto is_taken = [this](const auto& item) {
    const auto& [endpoint, candidate] = item;
    const auto owner = simulation_.node_at(endpoint);
    if (!owner || !candidate.was_heard()) return false;
    const Engine& engine = simulation_.engine(*owner);
    return candidate.origin != engine.origin() && candidate.heard_at >= engine.lifecycle().began_at();
  };
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (std::ranges::any_of(simulation_.engine(node).membership().addresses().all(), is_taken)) return true;
  return false;
}

/// A fault may begin and end between two requests.
void Excuses::watch() {
  look();
  look_at_egress();
  look_at_tables();
  look_for_early_windows();
  simulation_.at(simulation_.now() + look_interval, [this] { watch(); });
}

void Excuses::look() {
  const Instant now = simulation_.now();
  Duration ahead{};
  Duration behind{};
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    const Duration skew = simulation_.clock_skew(node);
    if (std::exchange(skews_[node], skew) != skew) clock_changed_at_ = now;
    ahead = std::max(ahead, skew);
    behind = std::max(behind, -skew);
  }
  if (ahead > Duration::zero()) clock_was_ahead_at_ = now;

  for (std::size_t index = 0; index < rules_.size(); ++index) {
    const Rule& rule = rules_[index];
    Discord& discord = discords_[index];
    const bool clocks_differ = ahead + behind > skew_max_of(rule);
    const auto [lowest, highest] = limits_of(rule);
    if (clocks_differ) discord.clocks_until = now + claims_end_within;
    if (lowest < highest) discord.limits_until = now + limits_settle_within;

    // The honest caller uses half of the written limit, and a window can have one request more.
    const Hits written = rule.limits.front().requests;
    if (lowest < written && lowest <= written * 3 / 4 + 1)
      discord.lower_limit_until = now + hits_count_for(rule);
  }
}

void Excuses::look_at_egress() {
  if (!has_low_egress_limit_) return;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const Engine& engine = simulation_.engine(node);
    const Duration limited_for = engine.gossip().outbox().limited_for();
    if (std::exchange(egress_limited_for_[engine.origin()], limited_for) != limited_for)
      egress_limited_at_ = simulation_.now();
  }
}

void Excuses::look_at_tables() {
  if (scene_ != Scene::full) return;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const Engine& engine = simulation_.engine(node);
    const Refusals now{.counts = simulation_.refused_count(node), .bans = engine.counts().bans.without_room};
    const Refusals before = std::exchange(refusals_[engine.origin()], now);
    if (now.counts != before.counts) count_refused_at_ = simulation_.now();
    if (now.bans != before.bans) ban_refused_at_ = simulation_.now();
  }
}

void Excuses::look_for_early_windows() {
  const auto& counters = simulation_.ledger().counters();
  for (; counters_seen_count_ < counters.size(); ++counters_seen_count_) {
    const Window& window = counters[counters_seen_count_].id.window;
    if (begin_of(window) > simulation_.true_wall() && !std::ranges::count(early_windows_, window))
      early_windows_.push_back(window);
  }
}

std::ranges::minmax_result<Hits> Excuses::limits_of(const Rule& rule) {
  std::ranges::minmax_result<Hits> found{.min = hits_max, .max = 0};
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const std::vector<Rule>& loaded = simulation_.engine(node).rules().rules;
    const Hits limit = std::ranges::find(loaded, rule.name, &Rule::name)->limits.front().requests;
    found = {.min = std::min(found.min, limit), .max = std::max(found.max, limit)};
  }
  return found;
}

/// A pod of another installation is no member, and has limits of its own (protocol/membership.md).
bool Excuses::is_foreign(NodeIndex node) const {
  const Instant now = simulation_.now();
  return std::ranges::any_of(foreign_pods_, [&](const ForeignPod& pod) {
    return pod.node == node && pod.begin <= now && now <= pod.end;
  });
}

bool Excuses::is_unaware(NodeIndex node) {
  for (NodeIndex other = 0; other < simulation_.nodes_count(); ++other)
    if (other != node && simulation_.is_up(other) && is_unaware_of(node, other)) return true;
  return false;
}

/// True if `other` is no live peer, and the node cannot tell that it is missing.
bool Excuses::is_unaware_of(NodeIndex node, NodeIndex other) {
  const Membership& membership = simulation_.engine(node).membership();
  const Peer* peer = membership.find(simulation_.engine(other).origin());
  if (peer != nullptr && peer->live()) return false;

  bool is_listed = false;
  for (const auto& [endpoint, candidate] : membership.addresses().all()) {
    if (simulation_.node_at(endpoint) != other) continue;

    // A redirected or forged heartbeat can hide a node (protocol/attacks.md).
    // Its address then seems to be this node's own, that of a third node, or that of one which has left.
    const bool is_hidden = candidate.is_self || runs_elsewhere(simulation_, candidate.origin, other) ||
                           membership.is_vacant(candidate);
    if ((scene_ == Scene::sealed || scene_ == Scene::forged) && is_hidden) return true;
    is_listed = is_listed || candidate.in_dns;
  }

  // Sides that list only their own nodes each allow the limit (docs/accuracy.md, "Strict limits").
  return !is_listed;
}

}  // namespace starling::sim
