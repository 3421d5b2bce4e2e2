/// Simulates floods of invented callers against one rule, each larger than the table of counters.
///
/// The other rules of the run stay within their reserves. So the simulation demands that no node ever refuses
/// one of their counters, and all its other checks hold for them as without a flood.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class Flood {
 public:
  explicit Flood(std::uint64_t seed) : random_(~seed) {}

  /// Adds the flooded rule, with one of these window lengths, and sets the size of the tables.
  void prepare(SimulationOptions& options, const std::vector<std::uint32_t>& windows_s);
  /// Schedules floods within this time from now.
  void plan(Simulation& simulation, Duration length);

 private:
  void send(Simulation& simulation);

  Random random_;
  std::uint64_t invented_count_ = 0;
};

}  // namespace starling::sim
