/// Tells in bounded memory how many different callers have ever used more than some amount.
///
/// Level j sees one caller in 2^j, chosen by its hash, and keeps those with the highest peaks. The first
/// level that has all of its callers above the amount answers. So the answer is exact for up to half of
/// `capacity` callers. Beyond that its standard error is at most 2 / sqrt(capacity).
///
/// Source: Gibbons and Tirthapura, "Distributed streams algorithms for sliding windows" (2002), with the peak
/// in place of the time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/hash_tables.hpp"
#include "base/ids.hpp"

namespace starling {

class PeakSketch {
 public:
  /// `caller` is a hash. `capacity`: the most callers in one level.
  void add(std::uint64_t caller, Hits used, std::size_t capacity);
  std::uint64_t callers_above(Hits amount) const;
  std::size_t size() const;

 private:
  struct Level {
    Hits floor = 0;  // it has all of its callers with a higher peak
    absl::flat_hash_map<std::uint64_t, Hits> peaks;

    void keep_highest(std::size_t count);
  };
  std::array<Level, 20> levels_;
};

}  // namespace starling
