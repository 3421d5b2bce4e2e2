/// What callers have used of a limit in its finished windows, for `starling suggest` and the metrics.
///
/// A *sample* is one caller in one window.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"

namespace starling {

struct SuggestQuery {
  std::string rule;
  std::optional<std::uint32_t> window_s = {};  ///< not set: all limits of the rule
  std::vector<Hits> candidates = {};           ///< empty: the node chooses them
};

struct Suggestion {
  struct Bar {
    Hits from = 0;
    Hits to = 0;  ///< inclusive
    std::uint64_t count = 0;
  };
  struct Candidate {
    Hits limit = 0;
    std::uint64_t callers = 0;  ///< that would have been denied at least once
    Hits denied = 0;
  };
  struct Large {
    CounterKey key;
    Hits used = 0;
    OriginIndex counted_by = {};  ///< a node that knew its name
    std::optional<std::string> principal = {};
  };

  std::uint32_t window_s = 0;
  Hits limit = 0;
  bool is_learning = false;
  bool is_incomplete = false;  ///< counters were gone before they were read
  bool is_asking = false;      ///< peers were just asked for names
  std::uint64_t watched_s = 0;
  std::uint64_t next_in_s = 0;  ///< until the next window is read
  std::uint64_t samples = 0;
  std::uint64_t cut_off = 0;  ///< samples that had reached an enforced limit
  std::uint64_t limit_unknown = 0;  ///< samples at the rule's limit or above, whose own limit was not known
  std::uint64_t callers = 0;
  Hits total = 0;
  Hits median = 0;
  Hits p99 = 0;
  Hits p999 = 0;
  Hits most = 0;
  std::vector<Bar> histogram;
  std::vector<Candidate> candidates;
  std::vector<Large> largest;
};

/// How near callers come to one limit.
struct Nearness {
  static constexpr std::array<double, 5> bounds{0.1, 0.5, 0.8, 0.99, 1};
  /// Callers in the calendar period that runs.
  struct Budgets {
    std::uint64_t nearly_used = 0;  ///< 80 % or more
    std::uint64_t used_up = 0;
    std::uint64_t unknown = 0;  ///< this node knows no limit for them
  };

  std::uint32_t rule = 0;  ///< its index
  std::uint32_t window_s = 0;
  std::array<std::uint64_t, bounds.size() + 1> samples{};  ///< by the part of the limit that they used
  double sum = 0;
  Budgets budgets = {};
};

}  // namespace starling
