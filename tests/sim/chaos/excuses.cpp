#include "chaos/excuses.hpp"

#include <algorithm>
#include <utility>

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

/// Clocks must agree within a tenth of a window (docs/accuracy.md, "Faults"). In all but fixed windows, any
/// skew can add hits (protocol/README.md, "Confirmed limits" and "Token buckets").
Duration skew_max_of(const Rule& rule) {
  if (rule.has_bucket() || rule.algorithm != Algorithm::fixed_window) return {};
  return Duration(seconds(rule.limits.front().window_s)) / 10;
}

/// A hit counts in its window and the next, and a bucket carries a debt for four more (protocol/README.md,
/// "Token buckets").
Duration hits_count_for(const Rule& rule) {
  const Limit& limit = rule.limits.front();
  return rule.has_bucket() ? 5 * seconds(limit.bucket().window_s()) : 2 * seconds(limit.window_s);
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
      discords_(rules.size()) {
  watch();
}

void Excuses::on_planned(const PlannedFault& plan) {
  const Instant begin = simulation_.now() + plan.begin;
  if (const auto node = plan.fault->foreign_node())
    foreign_pods_.push_back({.node = *node, .begin = begin, .end = simulation_.now() + plan.end});
  if (scene_ == Scene::forged && plan.fault->falsifies_packets())
    forged_since_ = std::min(forged_since_, begin);
}

void Excuses::on_peace() {
  forged_until_ = simulation_.now() + forgeries_fade_within;
}

bool Excuses::cover(NodeIndex node, std::size_t rule) {
  look();
  const Discord& discord = discords_[rule];
  if (simulation_.now() < std::max(discord.clocks_until, discord.limits_until)) return true;
  return is_foreign(node) || is_unaware(node);
}

/// These causes are in protocol/README.md, "Confirmed limits", and in protocol/attacks.md.
bool Excuses::may_still_give_up(NodeIndex node) {
  constexpr auto wait_and_backoff = milliseconds(550);

  // A volley has used up a low egress limit.
  look_at_egress();
  if (simulation_.now() <= egress_limited_at_ + wait_and_backoff) return true;

  // An attacker has redirected a heartbeat, so the node takes its own address for a missing member.
  if (scene_ == Scene::sealed && !simulation_.engine(node).membership().lists_self()) return true;

  // A clock that was ahead has left hits in a window that the askers do not read yet.
  return simulation_.wall(node) < simulation_.wall_highest();
}

/// A forger can invent hits (protocol/attacks.md). A reload can lower the limit below the caller's rate. And
/// clocks must agree (docs/accuracy.md, "Faults").
bool Excuses::may_ban_honest(std::size_t rule) {
  look();
  if (simulation_.now() >= forged_since_) return true;
  return rules_[rule].count_statuses.empty() && simulation_.now() < discords_[rule].bans_until;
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
  return rules_[rule].has_bucket() &&
         (simulation_.has_refused(node, hits) || simulation_.has_refused(node, hits.previous()));
}

/// Whoever has the key can refund any count, and answer claims (protocol/attacks.md).
bool Excuses::may_be_forged(Instant first_asked_at) const {
  return simulation_.now() >= forged_since_ && first_asked_at < forged_until_;
}

/// A fault may begin and end between two requests.
void Excuses::watch() {
  look();
  look_at_egress();
  simulation_.at(simulation_.now() + look_interval, [this] { watch(); });
}

void Excuses::look() {
  const Instant now = simulation_.now();
  Duration ahead{};
  Duration behind{};
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    ahead = std::max<Duration>(ahead, simulation_.clock_skew(node));
    behind = std::max<Duration>(behind, -simulation_.clock_skew(node));
  }
  if (ahead > Duration::zero()) clock_was_ahead_at_ = now;

  for (std::size_t index = 0; index < rules_.size(); ++index) {
    const Rule& rule = rules_[index];
    Discord& discord = discords_[index];
    const bool clocks_differ = ahead + behind > skew_max_of(rule);
    const auto [lowest, highest] = limits_of(rule);
    if (clocks_differ) discord.clocks_until = now + claims_end_within;
    if (lowest < highest) discord.limits_until = now + limits_settle_within;
    if (clocks_differ || lowest < rule.limits.front().requests)
      discord.bans_until = now + hits_count_for(rule);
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
