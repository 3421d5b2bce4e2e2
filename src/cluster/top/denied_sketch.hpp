/// Which callers this node denies most: a table of fixed size with the heavy hitters among denials.
///
/// One row for every denied caller is not possible: a flood of invented principals would fill any table. The
/// Space-Saving algorithm keeps `rows_max` rows. A caller that has a row adds to it. Another caller takes a
/// free row, or else replaces the row with the smallest weight and inherits that weight as the possible error
/// of its own. So the weight of a row is off by at most (all denials) / (rows), and a caller with more
/// denials than that is always in the table. The counts shown are those since the caller got its row: a lower
/// bound, and exact for the callers that matter.
///
/// The row with the smallest weight is at the top of a heap of row numbers, and each row knows its position
/// in the heap. So a denial costs one lookup and at most log2(rows) = 10 swaps of two numbers, without an
/// allocation. The row of a hot caller is near the leaves and rarely moves. Rows are removed when their
/// window has ended.
///
/// The table contains only denials by this node. Denials are not gossiped, because a denied request normally
/// adds to no counter.
///
/// Source: Metwally, Agrawal, El Abbadi, "Efficient computation of frequent and top-k elements in data
/// streams" (2005); weighted as in Berinde et al., "Space-optimal heavy hitters" (2010).
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "counter/counter_table.hpp"

namespace starling {

inline constexpr std::size_t denied_rows_max = 1024;

class DeniedSketch {
 public:
  enum class Kind : std::uint8_t {
    denied,
    learned,   ///< passed only because the limit is in learning mode
    exceeded,  ///< costs that were counted above the limit; no request was denied for them
  };
  struct Row {
    CounterId counter;
    Hits denied = 0;      ///< hits denied since this counter got the row
    Hits learned = 0;     ///< hits that passed only because the limit is in learning mode
    Hits exceeded = 0;    ///< hits counted above the limit
    Hits missed_max = 0;  ///< at most this many hits before the counter got the row

    Hits seen() const { return saturating_add(denied, learned); }
    Hits weight() const { return saturating_add(saturating_add(seen(), exceeded), missed_max); }
  };

  explicit DeniedSketch(std::size_t rows_max = denied_rows_max);

  /// Returns true if the counter had no row before.
  bool add(const CounterId& counter, Hits hits, Kind kind);

  /// Drops rows of windows that have ended.
  void forget_ended(WallTime wall);

  std::span<const Row> rows() const { return rows_; }
  /// Null if the counter has no row.
  const Row* find(const CounterId& counter) const;

 private:
  Hits weight_at(std::uint32_t place) const { return rows_[heap_[place]].weight(); }
  void swap_places(std::uint32_t a, std::uint32_t b);
  void sift_down(std::uint32_t place);
  void sift_up(std::uint32_t place);

  std::size_t rows_max_;
  std::vector<Row> rows_;
  std::vector<std::uint32_t> heap_;    // row numbers: no row weighs less than its parent
  std::vector<std::uint32_t> places_;  // position of each row in `heap_`
  absl::flat_hash_map<CounterId, std::uint32_t> index_;
};

}  // namespace starling
