/// Runs one randomized test of a whole cluster, drawn from one seed: the number of nodes, the rules, the
/// load and the faults. Then the faults end, and the test requires that all nodes agree on the true counts
/// and that only heartbeats are still sent.
///
/// The seed also selects one of five scenes:
/// few       few principals at their limits, requests of several hits, windows of all lengths;
/// crowded   thousands of counters, so that they do not fit into one packet;
/// full      tables so small that they fill up: refused counts are known to the checker, all others stay
///           exact;
/// forged    valid packets with false content, which nodes must believe: counts may be wrong in the windows
///           that the packets are about, but every invariant holds and later windows are correct again;
/// sealed    few principals, packets sealed with secret keys that change. Until the end, outsiders without
///           a key see all packets and replay, change, delay and invent some. No node may accept a forged
///           packet or act on a replayed one.
///
/// In the other scenes packets are plain or sealed, or become sealed during the run; forgers then hold the
/// key. In half of the runs of each scene some callers check first and report their cost afterwards
/// (`metered_callers.hpp`). In a third of those of `few` and `sealed`, invented callers flood one more rule
/// (`flood.hpp`). In 3 of 11 runs, pods of other installations take over addresses, and nodes leave
/// during a start. In all scenes every check of `simulation.hpp` runs after every step. The seed reproduces a
/// failure.
///
/// Seeds from `strict_seed_min` on also have strict and confirmed rules, token buckets and bans
/// (`visitors.hpp`). In 4 of 17 of these, each node has two addresses, and one address breaks
/// (`broken_address.hpp`).
///
/// About half of the seeds from `gateways_seed_min` on also have gateways that let requests wait in a queue,
/// and renew their calls (`pool_trial.hpp`).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace starling::sim {

/// Lower seeds draw no strict or confirmed rule, token bucket or ban, so that known seeds keep their runs.
inline constexpr std::uint64_t strict_seed_min = 1'000'000'000;

/// In these runs, rules that would have the default admission are optimistic. Some checks, such as `flood`,
/// apply only to rules that take no claims.
constexpr bool has_optimistic_rules(std::uint64_t seed) {
  return seed < strict_seed_min || seed % 19 >= 14;
}

/// In these runs, all windows roll.
constexpr bool has_rolling_rules(std::uint64_t seed) {
  return seed >= strict_seed_min && seed % 13 >= 11;
}

struct ChaosOptions {
  std::uint64_t seed = 1;
};

enum class Scene : std::uint8_t { few, crowded, full, forged, sealed };
inline constexpr std::uint64_t scenes_count = 5;
constexpr Scene scene_of(std::uint64_t seed) {
  return static_cast<Scene>(seed % scenes_count);
}
std::string_view name(Scene scene);

/// These runs have the nodes of `unlisted_nodes.hpp`. Forgers could introduce them, and the scene `sealed`
/// has outsiders of its own.
constexpr bool has_unlisted_nodes(std::uint64_t seed) {
  return scene_of(seed) < Scene::forged && seed % 4 == 1;
}

/// Lower seeds draw no gateways, so that known seeds keep their runs.
inline constexpr std::uint64_t gateways_seed_min = 2'000'000'000;

/// What is counted about calls lives longer than the windows that forgers may spoil.
constexpr bool has_gateways(std::uint64_t seed) {
  return seed >= gateways_seed_min && scene_of(seed) != Scene::forged && seed % 23 < 15;
}

struct ChaosReport {
  std::uint64_t seed = 0;
  std::vector<std::string> story;  ///< what was drawn, and what happened when, as text
  std::string
      failure;  ///< empty if all checks passed; else the reason, the seed and the command that reproduces it
  std::uint64_t trace_hash = 0;
  double virtual_s = 0;

  // Figures.
  std::uint64_t requests = 0;
  std::uint64_t reports = 0;  ///< reports of costs; they are included in `requests`
  std::uint64_t datagrams = 0;
  std::uint64_t checks = 0;
  std::uint64_t views_compared = 0;  ///< in the final comparison of all nodes
  double agreed_after_s = 0;         ///< after the last request; checked every 0.1 s
  double heartbeats_per_link_s = 0;  ///< from each node to each other, at the end, without load
};

ChaosReport run_chaos(const ChaosOptions& options);

}  // namespace starling::sim
