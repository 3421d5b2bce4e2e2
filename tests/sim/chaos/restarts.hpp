/// Runs one randomized test of a budget per month while nodes are restarted again and again: one by one, all
/// at once, in order and by SIGKILL, with and without the files that they have saved.
///
/// The seed draws the number of nodes, the network's faults and what happens when. Files are read twice, or
/// also by another node, or beside the node that has written them, and parts of them are damaged.
///
/// It requires:
/// - never counted twice: no node ever sees more hits than were admitted;
/// - nothing lost: at the end every node sees all hits, except those that a killed node had admitted in its
///   last `told_within`, and those in damaged files;
/// - all nodes agree in the end;
/// - orderly restarts leave no shares behind: a counter has few of them, however many there were.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace starling::sim {

struct RestartReport {
  std::uint64_t seed = 0;
  std::vector<std::string> story;  ///< what was drawn, and what happened when
  std::string failure;             ///< empty if everything held
  std::uint64_t admitted = 0;      ///< hits
  std::uint64_t lost = 0;          ///< of them; a part of `may_lose`
  std::uint64_t may_lose = 0;
  std::uint64_t lives = 0;        ///< runs of nodes
  std::uint64_t shares_most = 0;  ///< of a counter at the end
  double virtual_s = 0;
};

/// What was admitted this long before a kill is in the files.
inline constexpr Duration told_within = std::chrono::seconds(10);

RestartReport run_restarts(std::uint64_t seed);

/// Every node restarts once a day, one after the other, for `days` days. Returns the shares of a counter and
/// the origins that a node knows, at the end of each 30 days.
struct YearReport {
  std::string failure;
  std::vector<std::uint64_t> shares;
  std::vector<std::uint64_t> origins;
  std::uint64_t admitted = 0;
  std::uint64_t datagrams = 0;
};
YearReport run_year(std::size_t nodes, std::size_t days);

}  // namespace starling::sim
