/// Draws what a run of `chaos.hpp` begins with: the nodes, their network, rules, tables and keys, and the
/// clients.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "chaos/calling_clients.hpp"
#include "chaos/chaos.hpp"
#include "chaos/faults.hpp"
#include "chaos/flood.hpp"
#include "chaos/pool.hpp"
#include "chaos/visitors.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

struct Cast {
  Cast(std::uint64_t seed, Random& random);

  Scene scene;
  std::size_t nodes = 3;
  Duration faults_length{};
  bool settles_first = true;
  std::vector<std::string> principals;
  Hits hits_max = 1;
  /// Requests/s per node and principal. Scenes with many principals use bursts instead.
  double per_second_max = 10;
  std::uint64_t overrides = 0;  ///< number of runtime overrides to set or delete
  SimulationOptions options;
  Regions regions;
  Arena arena;
  std::optional<CallingClients> calling;
  std::optional<Flood> flood;
  std::optional<Visitors> visitors;
  Random pool_random;  ///< for the pool and its gateways, so that they change no other draw
  std::optional<Pool> pool;
  std::size_t principal_rules_count = 0;  ///< the first rules match `principals`

 private:
  void draw_rules(Random& random);
  void draw_tables(Random& random);
  void draw_keys(Random& random);
  void invite_calling_clients();
  void threaten_flood();
  void open_pool();
  void invite_visitors();
};

}  // namespace starling::sim
