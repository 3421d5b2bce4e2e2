#include "admin/page_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <starling/version.hpp>

#include "admin/admin_json.hpp"
#include "admin/caller_json.hpp"
#include "admin/counters_api.hpp"
#include "admin/nodes_json.hpp"
#include "admin/top_json.hpp"
#include "health/advice/effect_advice.hpp"

namespace starling::admin {
namespace {

/// A text that changes whenever the rules or the runtime overrides may have changed.
std::string stamp_of(const NodeStatus& status) {
  return fmt::format("{:016x}-{}-{}-{:016x}", status.origin.value, status.reloads.ok,
                     status.counts.overrides.used, status.counts.overrides.digest);
}

Json datagrams_of(const NodeStatus& status) {
  std::uint64_t packets = 0;
  std::uint64_t bytes = 0;
  for (const Traffic& traffic : status.counts.sent) {
    packets += traffic.packets;
    bytes += traffic.bytes;
  }
  Json dropped = Json::object();
  for (std::size_t code = 0; code < error_codes_count; ++code)
    if (const std::uint64_t count = status.counts.dropped[code]; count != 0)
      dropped[std::string(name(static_cast<ErrorCode>(code)))] = count;
  const auto lost = [](const UdpSocket::Counters& socket) {
    return socket.send_dropped + socket.send_failed + socket.receive_failed + socket.receive_dropped +
           socket.truncated;
  };
  return {{"received", status.counts.datagrams_received},
          {"sent", packets},
          {"sent_bytes", bytes},
          {"dropped", std::move(dropped)},
          {"socket_errors", lost(status.sync_socket) + lost(status.heartbeat_socket)}};
}

/// Sorted by urgency, so that only healthy peers are cut off.
Json peers_of(const NodeStatus& status) {
  constexpr std::array<std::string_view, 5> pressing{"dead", "suspect", "candidate", "alive", "left"};
  NodeStatus shown{.name = status.name, .peers = status.peers};
  std::erase_if(shown.peers, [](const PeerView& peer) { return peer.replaced; });
  shown.counts.rules_digest = status.counts.rules_digest;
  std::stable_sort(shown.peers.begin(), shown.peers.end(), [&](const PeerView& a, const PeerView& b) {
    return std::find(pressing.begin(), pressing.end(), a.state) <
           std::find(pressing.begin(), pressing.end(), b.state);
  });
  if (shown.peers.size() > page_peers_max) shown.peers.resize(page_peers_max);
  return std::move(peers_document(shown)["peers"]);
}

Json front_ends_of(const std::vector<FrontEndStatus>& front_ends) {
  Json list = Json::array();
  for (const FrontEndStatus& front_end : front_ends) {
    const std::uint64_t errors =
        std::accumulate(front_end.errors.begin(), front_end.errors.end(), std::uint64_t{0},
                        [](std::uint64_t sum, const auto& error) { return sum + error.second; });
    list.push_back({{"name", front_end.name},
                    {"listeners", front_end.listeners},
                    {"requests", front_end.requests},
                    {"open", front_end.connections_open},
                    {"refused", front_end.connections_refused},
                    {"errors", errors}});
  }
  return list;
}

Json hottest_of(const TopView& hottest) {
  Json list = Json::array();
  for (const TopRow& row : hottest.rows)
    list.push_back({{"rule", row.rule},
                    {"principal", row.principal},
                    {"limit", row.is_limit_known ? Json(row.limit) : Json(nullptr)},
                    {"window_s", row.window_s},
                    {"used", row.used}});
  return list;
}

TopView cut_shares(TopView view) {
  for (TopRow& row : view.rows)
    if (row.shares.size() > page_shares_max) row.shares.resize(page_shares_max);
  return view;
}

}  // namespace

Json page_document(const PageView& view, std::string_view page) {
  const NodeStatus& status = view.status;
  const EngineCounts& counts = status.counts;
  const std::vector<Advice> advices = advice_of(status);
  Json document = {{"page", page},
                   {"stamp", stamp_of(status)},
                   {"node",
                    {{"name", status.name},
                     {"origin", fmt::format("{:016x}", status.origin.value)},
                     {"version", version},
                     {"uptime_ms", status.uptime_ms},
                     {"cluster", status.cluster}}},
                   {"state", name(status.state)},
                   {"ready", status.ready()},
                   {"reason", not_ready_reason(status)},
                   {"advice", advice_document(advices)},
                   {"level", worst_level(advices)},
                   {"headline", headline_of(status, advices)},
                   {"rule_effects", effects_document(status)},
                   {"cluster_size", counts.nodes_count},
                   {"cluster_known", counts.known_count},
                   {"cluster_stopped", status.refused.empty() ? counts.stopped_count : 0},
                   {"isolated", counts.isolated},
                   {"rules_count", status.rules->rules.size()}};
  document["decisions"] = {{"allowed", counts.allowed},     {"denied", counts.denied},
                           {"learned", counts.learned},     {"uncounted", counts.uncounted},
                           {"truncated", counts.truncated}, {"failed", status.decisions_failed}};
  document["decisions"]["unmatched"] =
      std::accumulate(status.unmatched_totals.begin(), status.unmatched_totals.end(), std::uint64_t{0});
  document["counters"] = {
      {"used", counts.counters_used}, {"max", counts.counters_max}, {"fill", counts.table.fill}};
  document["overrides"] = {
      {"used", counts.overrides.used}, {"max", counts.overrides.max}, {"blocks", counts.overrides.blocks()}};
  document["queues"] = queues_document(status);
  document["reloads"] = status.reloads.ok;
  document["history"] = Json::array();
  for (const RatePoint& point : view.history)
    document["history"].push_back(
        {point.uptime_ms, point.allowed, point.denied, point.learned, point.reloads});
  document["datagrams"] = datagrams_of(status);
  document["front_ends"] = front_ends_of(view.front_ends);
  document["peers"] = peers_of(status);
  const auto peers_count = static_cast<std::size_t>(std::count_if(
      status.peers.begin(), status.peers.end(), [](const PeerView& peer) { return !peer.replaced; }));
  if (peers_count > page_peers_max) document["more_peers"] = peers_count - page_peers_max;
  document["nodes"] = std::move(nodes_document(status)["nodes"]);
  document["top"] = top_document(status, view.query, cut_shares(view.top));
  for (std::size_t i = 0; i < view.top.rows.size(); ++i)
    document["top"]["rows"][i]["query"] = lookup_query(view.top.rows[i], *status.rules);
  document["hottest"] = hottest_of(view.hottest);
  if (view.hottest.lags) document["hottest_lags"] = true;
  Json corrections = corrections_document(view.corrections, *status.rules);
  if (corrections.size() > page_corrections_max)
    corrections.erase(corrections.begin() + page_corrections_max, corrections.end());
  document["corrections"] = std::move(corrections);
  // The list is full and sorted: no caller of the remaining rules has a higher usage than the last row.
  if (view.hottest.rows.size() == page_rules_max)
    document["others_at_most"] = view.hottest.rows.back().usage();
  return document;
}

}  // namespace starling::admin
