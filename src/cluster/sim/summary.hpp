/// Statistics over the measured windows of an experiment.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <vector>

namespace starling::sim {

struct Summary {
  double mean = 0;
  double p99 = 0;
  double max = 0;
};

inline Summary summarise(std::vector<double> values) {
  if (values.empty()) return {};
  std::sort(values.begin(), values.end());
  double sum = 0;
  for (const double value : values) sum += value;
  const double count = static_cast<double>(values.size());
  return {.mean = sum / count,
          .p99 = values[static_cast<std::size_t>(std::ceil(0.99 * count)) - 1],
          .max = values.back()};
}

}  // namespace starling::sim
