/// Chooses the seeds of all drawn simulations.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>

namespace starling::sim {

struct Seeds {
  std::uint64_t first = 1;
  std::uint64_t last = 1;
};

/// The seeds from 1 to `usual_count`, unless STARLING_SEEDS names others. FIRST:LAST is a range. FIRST alone
/// moves the usual number of seeds, so it suits simulations of any cost.
inline Seeds chosen_seeds(std::uint64_t usual_count) {
  const char* const variable = std::getenv("STARLING_SEEDS");  // NOLINT(concurrency-mt-unsafe): one thread
  const std::string wanted = variable == nullptr ? "1" : variable;
  const std::uint64_t first = std::stoull(wanted);
  const std::size_t colon = wanted.find(':');
  return {
      .first = first,
      .last = colon == std::string::npos ? first + usual_count - 1 : std::stoull(wanted.substr(colon + 1))};
}

}  // namespace starling::sim
