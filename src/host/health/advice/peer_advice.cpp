#include "health/advice/peer_advice.hpp"

#include <algorithm>
#include <cstdlib>
#include <span>
#include <vector>

#include "health/advice/advice_texts.hpp"

namespace starling {
namespace {

constexpr std::int64_t lag_worth_a_word_ms = 2000;

using AlivePeers = std::span<const PeerView* const>;

std::string skew_text(std::int64_t skew_ms) {
  return fmt::format("{} {}", time_text(std::abs(skew_ms)), skew_ms < 0 ? "behind" : "ahead of");
}

std::string tolerance_text(const NodeStatus& status) {
  const double span_s = static_cast<double>(status.counts.span_ms_smallest) / 1000;
  const bool is_for_queue =
      status.counts.span_ms_smallest == queue_span_ms && status.rules != nullptr &&
      std::ranges::any_of(status.rules->rules, [](const Rule& rule) { return rule.queue_s > 0; });
  return is_for_queue ? fmt::format("the {} s that the order of a `queue` allows", span_s / 10)
                      : fmt::format("a tenth of the smallest window ({} s)", span_s);
}

void advise_on_clocks(const NodeStatus& status, AlivePeers peers, AdviceList& out) {
  const auto span_ms = static_cast<std::int64_t>(status.counts.span_ms_smallest);
  SomeOf skewed;
  std::vector<std::int64_t> ahead;
  std::vector<std::int64_t> behind;
  for (const PeerView* peer : peers) {
    if (std::abs(peer->clock_skew_ms) <= span_ms / 10) continue;
    (peer->clock_skew_ms > 0 ? ahead : behind).push_back(peer->clock_skew_ms);
    skewed.add(
        [&] { return fmt::format("of {} is {} this node's", named(*peer), skew_text(peer->clock_skew_ms)); });
  }
  if (skewed.empty()) return;
  std::vector<std::int64_t>& most = ahead.size() > behind.size() ? ahead : behind;
  std::sort(most.begin(), most.end());
  const std::size_t nodes_count = peers.size() + 1;
  const bool is_odd = 2 * most.size() > nodes_count;
  out.add("clock_skew", "{}, more than {}. Check time synchronisation (NTP) {}.",
          is_odd ? fmt::format("This node's clock is {} {}", skew_text(-most[most.size() / 2]),
                               of_the_others(most.size(), peers.size()))
                 : "The clock " + skewed.text(),
          tolerance_text(status),
          is_odd                             ? "on this machine"
          : 2 * skewed.count() < nodes_count ? "there"
                                             : "there and here");
}

void advise_on_links(const NodeStatus& status, AlivePeers peers, AdviceList& out) {
  // Packets that this machine drops itself have an item of their own.
  if (status.goes_on(Incident::receive_dropped, AdviceList::over_soon)) return;
  SomeOf lossy;
  SomeOf blocked;
  SomeOf lagging;
  bool is_one_held_back = false;
  for (const PeerView* peer : peers) {
    if (peer->heard) continue;
    if (peer->loss_percent > 0)
      lossy.add([&] { return fmt::format("{} % from {}", peer->loss_percent, named(*peer)); });
    else if (is_sync_blocked(*peer))
      blocked.add([&] { return named(*peer); });
    else if (peer->lag_ms > lag_worth_a_word_ms && status.state != EngineState::joining)
      lagging.add([&] {
        return fmt::format("of {} have been missing for {}", named(*peer), time_text(peer->lag_ms));
      });
    is_one_held_back = is_one_held_back || peer->is_held_back;
  }
  const std::uint16_t port = status.listeners.sync.port;
  if (!lossy.empty())
    return out.add("packet_loss",
                   "Packets are lost on their way here: {}. Counts arrive late, so more than the limit may "
                   "pass. Check the network {}.",
                   lossy.text(),
                   lossy.count() > 1 && 2 * lossy.count() > peers.size()
                       ? "of this machine first"
                       : "between these machines and this one");
  // The questions to one peer have begun earlier than those to the others.
  const bool none_answers = std::all_of(peers.begin(), peers.end(),
                                        [](const PeerView* peer) { return peer->unanswered_count > 1U; });
  if (!blocked.empty() && none_answers && peers.size() > 1)
    out.add(
        "sync_blocked",
        "This node exchanges heartbeats with the {} others, but nothing on UDP {}, which carries the counts. "
        "More than the limit may pass. Open UDP {} to and from this machine.",
        peers.size(), port, port);
  else if (!blocked.empty())
    out.add("sync_blocked",
            "Heartbeats of {} arrive, but no answers on UDP {}, which carries the counts. "
            "More than the limit may pass. Open UDP {} between there and here, in both directions.",
            blocked.text(), port, port);
  else if (!lagging.empty() && is_one_held_back)
    out.add("peer_lag", "Counts {}. Raise --egress-limit there.", lagging.text());
  else if (!lagging.empty())
    out.add(
        "peer_lag",
        "Counts {}. UDP {} from there may be blocked or lose packets, or --egress-limit there is too low.",
        lagging.text(), port);
}

void advise_on_versions(const NodeStatus& status, AlivePeers peers, AdviceList& out) {
  SomeOf others;
  for (const PeerView* peer : peers)
    if (!peer->software.empty() && peer->software != status.software)
      others.add([&] { return fmt::format("{} {}", peer->name, peer->software); });
  if (!others.empty() && !status.software.empty())
    out.unfinished("mixed_versions",
                   "Not all nodes run the same version: {} here, {}. Finish the rolling upgrade.",
                   status.software, others.text());
}

}  // namespace

bool is_sync_blocked(const PeerView& peer) {
  constexpr std::uint32_t unanswered_max = 5;  // the last one may be on its way
  return peer.unanswered_count.value_or(0) > unanswered_max;
}

void advise_on_peers(const NodeStatus& status, AdviceList& out) {
  std::vector<const PeerView*> alive;
  for (const PeerView& peer : status.peers)
    if (peer.state == "alive") alive.push_back(&peer);
  advise_on_links(status, alive, out);
  advise_on_clocks(status, alive, out);
  advise_on_versions(status, alive, out);
  if (status[Incident::peer_table_full].recent != 0)
    out.add("peer_table_full",
            "The table of peers was full {} and addresses were ignored. Check what {} lists: no cluster has "
            "that many nodes.",
            lately, status.neighborhood.host);
  if (status[Incident::own_origin_from_afar].recent != 0)
    out.add(
        "own_origin_from_afar",
        "Another sender uses this node's identity for its counts ({}); they are dropped. Make sure that only "
        "nodes of this cluster can reach UDP {} and {}, and that no node is the clone of a running machine.",
        lately, status.listeners.heartbeat.port, status.listeners.sync.port);
}

}  // namespace starling
