#include "top/peak_sketch.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace starling {

void PeakSketch::Level::keep_highest(std::size_t count) {
  std::vector<Hits> all;
  all.reserve(peaks.size());
  for (const auto& [caller, peak] : peaks) all.push_back(peak);
  std::nth_element(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(count), all.end(),
                   std::greater<>());
  floor = all[count];
  for (const auto& item : std::exchange(peaks, {}))
    if (item.second > floor) peaks.insert(item);
}

void PeakSketch::add(std::uint64_t caller, Hits used, std::size_t capacity) {
  std::uint64_t bits = caller;
  for (Level& level : levels_) {
    if (used > level.floor) {
      Hits& peak = level.peaks[caller];
      peak = std::max(peak, used);
      if (level.peaks.size() > capacity) level.keep_highest(capacity / 2);
    }
    if ((bits & 1U) != 0) return;
    bits >>= 1U;
  }
}

std::uint64_t PeakSketch::callers_above(Hits amount) const {
  std::size_t index = 0;
  while (index + 1 < levels_.size() && levels_[index].floor > amount) ++index;
  std::uint64_t count = 0;
  for (const auto& [caller, peak] : levels_[index].peaks) count += peak > amount ? 1 : 0;
  return count << index;
}

std::size_t PeakSketch::size() const {
  std::size_t count = 0;
  for (const Level& level : levels_) count += level.peaks.size();
  return count;
}

}  // namespace starling
