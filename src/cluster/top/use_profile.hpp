/// Sums up how much the callers of one limit have used in their windows, in bounded memory.
///
/// Amounts are exact up to 1,000, and then rounded up to two digits. Each bin also has its exact sum, so what
/// a limit of two digits would have denied is exact too.
#pragma once

#include <span>
#include <vector>

#include "base/hash_tables.hpp"
#include "top/peak_sketch.hpp"
#include "top/survey_view.hpp"

namespace starling {

class UseProfile {
 public:
  struct Sample {
    std::uint64_t caller = 0;  ///< a hash that is equal in all windows
    CounterKey key;
    Hits used = 0;                ///< above 0
    OriginIndex counted_by = {};  ///< needed only if it `is_large`
  };
  bool is_large(Hits used) const { return largest_.size() < largest_count || used > largest_.back().used; }
  /// `capacity`: as in `PeakSketch`.
  void add(const Sample& sample, std::size_t capacity);
  /// Fills in the figures. Without `candidates` it tries `out.limit`, and round numbers above most callers.
  void describe(std::span<const Hits> candidates, Suggestion& out) const;

 private:
  static constexpr std::size_t largest_count = 5;
  struct Bin {
    std::uint64_t count = 0;
    Hits sum = 0;
  };

  Hits denied_by(Hits limit) const;
  /// None reaches across `limit`.
  std::vector<Suggestion::Bar> bars(std::span<const Hits> steps, Hits limit) const;

  absl::flat_hash_map<Hits, Bin> bins_;  // by their largest amount
  PeakSketch peaks_;
  std::vector<Sample> largest_;  // sorted, each caller once
};

}  // namespace starling
