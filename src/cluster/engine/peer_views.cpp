#include "engine/peer_views.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace starling {

std::vector<PeerView> peer_views(const Membership& membership, const Gossip& gossip,
                                 const VitalsExchange& vitals, Instant now) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  const auto ms_since = [&](Instant then) {
    return std::chrono::duration_cast<milliseconds>(now - then).count();
  };
  const auto is_heard = [&](const Candidate& at) {
    return at.heard_sent_ns != 0 && now - at.heard_at < seconds(10);
  };
  std::set<OriginId> listed;
  for (const auto& [endpoint, candidate] : membership.addresses().all())
    if (candidate.in_dns) listed.insert(candidate.origin);
  std::vector<PeerView> views;
  for (const auto& [origin, peer] : membership.peers()) {
    const Gossip::Lag lag = gossip.lag(peer, now);
    PeerView view{.name = peer.name,
                  .heartbeat = peer.heartbeat,
                  .sync = peer.sync,
                  .origin = origin,
                  .state = name(peer.state),
                  .age_ms = ms_since(peer.first_alive),
                  .heard_ms_ago = ms_since(peer.last_heard),
                  .rtt_us = std::nullopt,
                  .lag_ms = std::chrono::duration_cast<milliseconds>(lag.behind).count(),
                  .missing_versions = lag.missing_versions,
                  .unacked_versions = lag.unacked_versions,
                  .clock_skew_ms = peer.clock_skew.ms(),
                  .software = peer.software,
                  .key = peer.key,
                  .rules_digest = peer.rules_digest,
                  .counts_as = gossip.counts_as(origin),
                  .is_listed = listed.contains(origin),
                  .node_state = static_cast<EngineState>(peer.node_state),
                  .loss_percent = peer.loss.percent(),
                  .is_held_back = peer.overdue > Duration::zero()};
    if (const Candidate* at = membership.addresses().find(peer.heartbeat)) {
      view.replaced = !peer.live() && at->origin != OriginId{} && at->origin != origin;
      view.heard = at->origin == origin && is_heard(*at) && !peer.hears_us &&
                   at->heard_at - peer.last_answer > seconds(1);
    }
    if (const VitalsExchange::Known* known = peer.live() ? vitals.find(origin) : nullptr) {
      view.figures = known->figures;
      view.figures_ms_ago = ms_since(known->received_at);
      view.unanswered_count = known->unanswered_count;
    }
    if (peer.rtt) view.rtt_us = std::chrono::duration_cast<std::chrono::microseconds>(*peer.rtt).count();
    views.push_back(std::move(view));
  }
  for (const auto& [endpoint, candidate] : membership.addresses().all()) {
    if (candidate.is_own() || membership.find(candidate.origin) != nullptr) continue;
    PeerView view;
    view.heartbeat = endpoint;
    view.sync.address = endpoint.address;
    view.state = "candidate";
    view.expected = candidate.in_dns || (candidate.suggested && now - candidate.last_vouched < seconds(10));
    view.is_foreign = candidate.foreigner.installation != 0;
    view.expected = view.expected && !membership.is_vacant(candidate);
    view.refuses = candidate.absence.refuses();
    view.heard = is_heard(candidate) && !view.is_foreign;
    view.is_new = view.heard && now - candidate.origin_since <= seconds(1);
    view.heard_ms_ago = ms_since(candidate.heard_sent_ns == 0 ? candidate.last_vouched : candidate.heard_at);
    views.push_back(std::move(view));
  }
  std::stable_sort(views.begin(), views.end(),
                   [](const PeerView& a, const PeerView& b) { return a.heartbeat < b.heartbeat; });
  return views;
}

}  // namespace starling
