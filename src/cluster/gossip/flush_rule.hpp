/// Decides when hits that this node has counted but not published must be sent to its peers.
///
/// A peer's view of a counter needs to be fresh only *near the limit*. So a node publishes when its
/// unpublished hits reach a share of what remains of the limit. If each of N nodes holds back fewer than
/// epsilon * remaining / N hits, the whole cluster holds back fewer than epsilon * remaining. The steps
/// shrink as the limit comes near. The number of packets per window is O(log limit), whatever the request
/// rate.
///
/// The rule is applied again when hits of peers arrive, because they can bring the limit near. Above the
/// limit of a rule in learning mode, hits wait for the periodic flush: no decision depends on them.
///
/// With more nodes than a quarter of what remains, the share is less than two hits, and each request would
/// cost a packet to each peer. So large clusters *hold* a single hit (`is_single_and_safe`), and tell further
/// ones only to two nodes (`watchers.hpp`).
///
/// Source: Cormode, Muthukrishnan, Yi, "Algorithms for distributed functional monitoring" (2008).
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.hpp"

namespace starling {

/// What starts a publication.
enum class SyncMode : std::uint8_t {
  adaptive,  ///< the rule of this file; a periodic flush sends the rest
  fixed,     ///< periodic flushes only, as in Kong, Gubernator and others; for comparison, not for production
};

/// How soon unpublished hits must be sent.
enum class Urgency : std::uint8_t {
  now,   ///< they have reached the threshold
  soon,  ///< with the next periodic flush
  late,  ///< so few compared with what remains that several flushes may pass
};

/// The threshold is remaining / (flush_divisor * N), so epsilon is 1/2; it is at least one hit.
inline constexpr std::uint32_t flush_divisor = 2;
/// Fewer unpublished hits than this part of the threshold are `late`.
inline constexpr std::uint32_t late_divisor = 8;

/// The urgency of `unpublished` hits when `remaining` hits are left of the limit, in a cluster of
/// `nodes_count` nodes. Every decision calls this, so it avoids a division: u >= floor(r / d) is the same as
/// (u + 1) * d > r.
constexpr Urgency urgency(Hits unpublished, Hits remaining, std::uint32_t nodes_count) {
  __extension__ using Wide = unsigned __int128;
  const Wide kept = (Wide{unpublished} + 1) * (std::uint64_t{flush_divisor} * std::max(nodes_count, 1U));
  if (unpublished > 0 && kept > remaining) return Urgency::now;
  return kept * late_divisor > remaining ? Urgency::soon : Urgency::late;
}

/// Holding saves three flushes for each node, and lets about half a hit more pass. With a limit of so many
/// hits for each node, the saving does not matter.
inline constexpr Hits held_limit_per_node_max = 64;

/// True if the limit is not reached even if each node holds a single hit, as this one does.
constexpr bool is_single_and_safe(Hits unpublished, Hits remaining, std::uint32_t nodes_count) {
  return unpublished == 1 && remaining > nodes_count;
}

/// True if hits that are `Urgency::now`, on one node or on several, can wait no longer. `remaining` does not
/// count them. Each node may hold some hits in silence. Of the rest, a third and at least three hits stay for
/// the requests that pass until all nodes know.
constexpr bool is_alarming(std::uint32_t unpublished, std::uint32_t remaining, std::uint32_t nodes_count) {
  const std::uint32_t silent_each =
      remaining > nodes_count + 1 ? std::max(remaining / (flush_divisor * nodes_count), 1U) : 0;
  const std::uint32_t room = remaining - silent_each * nodes_count;
  return Hits{unpublished} + std::max(room / 3, 3U) >= room;
}

}  // namespace starling
