/// The token bucket of an observer who sees each hit at once: a plain GCRA, by which the nodes are judged.
#pragma once

#include <algorithm>

#include "base/time.hpp"
#include "rules/bucket.hpp"

namespace starling::sim {

class TrueBucket {
 public:
  explicit TrueBucket(const Bucket& bucket) : bucket_(bucket) {}

  void take(Hits hits, WallTime wall) {
    full_at_ = std::max(full_at_, ticks_of(wall)) + Ticks{hits} * bucket_.hit_ticks();
  }
  /// The hits that it has. Below 0: an interval that ends now has so many more than burst + rate x time.
  double left(WallTime wall) const {
    const Ticks level = std::max<Ticks>(full_at_ - ticks_of(wall), 0);
    return static_cast<double>(Ticks{bucket_.burst} * bucket_.hit_ticks() - level) /
           static_cast<double>(bucket_.hit_ticks());
  }

 private:
  Ticks ticks_of(WallTime wall) const { return Ticks{ms_since_epoch(wall)} * bucket_.rate; }

  Bucket bucket_;
  Ticks full_at_ = 0;
};

}  // namespace starling::sim
