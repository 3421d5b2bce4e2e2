/// The Prometheus metrics of a node, one function for each topic. Names, labels and meanings are a contract:
/// docs/metrics.md lists them all, and dashboards and alerts rely on them.
///
/// Values are read when the page is requested. Events are counted in the code where they happen. No label
/// contains text from a request, but for the bounded names of sent limits.
#pragma once

#include <cstddef>

#include "metrics/family_list.hpp"
#include "metrics/snapshot.hpp"

namespace starling::metrics {

/// Maximum number of peers with series of their own. The `_max` metrics cover all live peers.
inline constexpr std::size_t peers_shown_max = 100;
/// Each series repeats domain and name. Only the first rules, with this many bytes of both, have series
/// beyond their verdicts.
inline constexpr std::size_t rule_label_bytes_max = 100'000;

/// Decisions, and responses to gateways.
void add_decisions(const Snapshot& snapshot, FamilyList& out);
/// The limit of each rule, what it has charged, and how near callers come to it.
void add_rules(const Snapshot& snapshot, FamilyList& out);
/// Requests that no rule applied to, and checks whose X-Forwarded-For header was ignored.
void add_unmatched(const Snapshot& snapshot, FamilyList& out);
/// Connections and errors of the front ends.
void add_front_ends(const Snapshot& snapshot, FamilyList& out);
/// Peers: their state, lag, round trip time and clock skew.
void add_peers(const Snapshot& snapshot, FamilyList& out);
/// Traffic between nodes, by kind and purpose, and the keys that encrypt it.
void add_gossip(const Snapshot& snapshot, FamilyList& out);
/// Counters, rules, overrides, DNS, the log, and the name and version of this node.
void add_node(const Snapshot& snapshot, FamilyList& out);
/// The event loop and the process.
void add_process(const Snapshot& snapshot, FamilyList& out);

}  // namespace starling::metrics
