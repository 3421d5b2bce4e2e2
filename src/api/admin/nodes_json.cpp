#include "admin/nodes_json.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/build.hpp"
#include "health/advice/peer_advice.hpp"

namespace starling::admin {
namespace {

/// Older figures are not shown, because they would pass for current ones.
constexpr std::int64_t figures_ms_max = 5000;

Json codes_of(std::string_view to_do) {
  Json codes = Json::array();
  while (!to_do.empty()) {
    const std::string_view code = to_do.substr(0, to_do.find(','));
    codes.push_back(code);
    to_do.remove_prefix(std::min(code.size() + 1, to_do.size()));
  }
  return codes;
}

Json sync_port_of(const PeerView& node) {
  if (!node.unanswered_count) return nullptr;
  if (is_sync_blocked(node)) return "blocked";
  return *node.unanswered_count == 0 ? "answers" : "asked";
}

Json node_document(const PeerView& node, bool is_self) {
  const bool is_known = node.figures && node.figures_ms_ago <= figures_ms_max;
  const wire::NodeFigures figures = node.figures.value_or(wire::NodeFigures{});
  const auto known = [&](Json value) { return is_known ? std::move(value) : Json(nullptr); };
  const auto live = [&](Json value) { return is_live(node) ? std::move(value) : Json(nullptr); };
  const Address& address = node.heartbeat.address;
  return {{"name", node.name},
          {"address", address.is_unspecified() ? "" : address.to_string()},
          {"self", is_self},
          {"state", node.state},
          {"ready", live(node.node_state == EngineState::ready)},
          {"version", version_part(node.software)},
          {"commit", commit_part(node.software)},
          {"rules_digest", live(digest_or_null(node.rules_digest))},
          {"clock_skew_ms", live(node.clock_skew_ms)},
          {"sync_port", sync_port_of(node)},
          {"uptime_ms", known(figures.uptime_ms)},
          {"requests", known(figures.requests)},
          {"denied", known(figures.denied)},
          {"decisions_per_s", known(figures.decisions_per_s)},
          {"denied_per_s", known(figures.denied_per_s)},
          {"counters", known(figures.counters)},
          {"counters_max", known(figures.counters_max)},
          {"memory_bytes", known(figures.memory_bytes)},
          {"to_do", known(codes_of(figures.to_do))}};
}

PeerView view_of_self(const NodeStatus& status) {
  wire::NodeFigures figures = status.figures;
  figures.to_do = codes_to_do(advice_of(status));
  PeerView self{.name = status.name,
                .heartbeat = status.listeners.heartbeat,
                .state = "alive",
                .software = status.software,
                .rules_digest = status.counts.rules_digest,
                .node_state = status.state,
                .figures = std::move(figures)};
  if (self.heartbeat.address.is_unspecified()) self.heartbeat.address = status.listed_as;
  return self;
}

}  // namespace

Json nodes_document(const NodeStatus& status) {
  std::vector<const PeerView*> peers;
  for (const PeerView& peer : status.peers)
    if (!peer.replaced && (peer.expected || peer.heard)) peers.push_back(&peer);
  // A wrong name can list thousands of addresses; these are cut off first.
  std::stable_partition(peers.begin(), peers.end(),
                        [](const PeerView* peer) { return peer->state != "candidate"; });
  Json nodes = Json::array({node_document(view_of_self(status), true)});
  std::size_t asking = 0;
  for (const PeerView* peer : peers) {
    if (nodes.size() == nodes_shown_max) break;
    nodes.push_back(node_document(*peer, false));
    if (sync_port_of(*peer) == "asked") ++asking;
  }
  const std::size_t more = peers.size() + 1 - nodes.size();
  return {{"node", status.name}, {"nodes", std::move(nodes)}, {"asking", asking}, {"more", more}};
}

}  // namespace starling::admin
