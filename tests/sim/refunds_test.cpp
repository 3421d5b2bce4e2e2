/// Hits that are given back, on a network that loses, repeats and reorders packets.
#include <map>

#include "support.hpp"

namespace starling::sim {
namespace {

constexpr Hits budget = 1'000'000;

/// What is used of the budget, as a node sees it.
Hits used(Simulation& simulation, NodeIndex node, std::string_view principal) {
  const Entry entry{.key = "principal", .value = principal};
  const Descriptor descriptor{.entries = std::span(&entry, 1), .hits = 0};
  return simulation.engine(node)
      .decide({.descriptors = std::span(&descriptor, 1), .hits = 0}, simulation.now(), simulation.wall(node))
      .limits[0]
      .used;
}

}  // namespace

TEST_SUITE("sim.refunds") {
  TEST_CASE("on every node the charges less the refunds are used, at whichever node each was made") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      CAPTURE(seed);
      SimulationOptions options = small_cluster(seed, 2 + seed % 4, budget, 3600);
      options.link.loss = 0.1;
      options.link.duplication = 0.1;
      options.link.jitter = milliseconds(seed % 3 * 20);
      Simulation simulation(options);
      settle(simulation);
      Random random(seed);
      std::map<std::string, Hits> right{{"alice", 0}, {"bob", 0}};
      for (int i = 0; i < 200; ++i) {
        const std::string name = random.chance(0.5) ? "alice" : "bob";
        const Hits estimate = 1 + random.below(1000);
        const Hits too_much = random.below(estimate + 1);
        REQUIRE(simulation.request(random.below(options.nodes), name, estimate).value());
        right[name] += estimate - too_much;
        simulation.at(simulation.now() + milliseconds(random.below(500)), [&, name, too_much] {
          simulation.give_back(random.below(options.nodes), name, too_much);
        });
        simulation.run_until(simulation.now() + milliseconds(random.below(20)));
      }
      simulation.run_until(simulation.now() + seconds(12));
      for (const auto& [name, hits] : right)
        for (NodeIndex node = 0; node < options.nodes; ++node) CHECK(used(simulation, node, name) == hits);
      CHECK(simulation.disagreement() == "");
      CHECK_MESSAGE(simulation.failure().empty(), simulation.failure());
    }
  }

  TEST_CASE("a node that is killed takes with it only the refunds that it had not told yet") {
    Simulation simulation(optimistic(small_cluster(1, 3, 1000, 3600)));
    settle(simulation);
    REQUIRE(simulation.request(0, "alice", 1000).value());
    simulation.run_until(simulation.now() + seconds(1));
    simulation.give_back(1, "alice", 600);
    simulation.run_until(simulation.now() + seconds(1));
    simulation.kill(1);
    simulation.run_until(simulation.now() + seconds(5));
    simulation.start(1);
    simulation.run_until(simulation.now() + seconds(5));
    for (NodeIndex node = 0; node < 3; ++node) CHECK(used(simulation, node, "alice") == 400);
    CHECK(simulation.disagreement() == "");
    CHECK_MESSAGE(simulation.failure().empty(), simulation.failure());
  }
}

}  // namespace starling::sim
