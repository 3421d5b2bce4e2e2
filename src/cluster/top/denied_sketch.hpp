/// Which callers this node denies most: a table of fixed size with the heavy hitters among denials.
///
/// The counts are those since a caller got its row (`counter/heavy_hitters.hpp`). Rows are removed when their
/// window has ended.
///
/// The table contains only denials by this node. Denials are not gossiped, because a denied request normally
/// adds to no counter.
#pragma once

#include <cstdint>
#include <span>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "counter/heavy_hitters.hpp"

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

  explicit DeniedSketch(std::size_t rows_max = denied_rows_max) : rows_(rows_max) {}

  /// Returns true if the counter had no row before.
  bool add(const CounterId& counter, Hits hits, Kind kind);

  /// Drops rows of windows that have ended.
  void forget_ended(WallTime wall);

  std::span<const Row> rows() const { return rows_.rows(); }
  /// Null if the counter has no row.
  const Row* find(const CounterId& counter) const { return rows_.find(counter); }

 private:
  HeavyHitters<Row> rows_;
};

}  // namespace starling
