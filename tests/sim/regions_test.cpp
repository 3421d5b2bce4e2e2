#include "limiter/recent_hits.hpp"
#include "sim/experiment.hpp"
#include "support.hpp"

namespace starling::sim {
namespace {

/// Nine nodes in three regions that are 40 ms apart.
struct World : Simulation {
  explicit World(WhenIsolated policy = WhenIsolated::local) : Simulation(options_with(policy)) {
    network().set_regions({.nodes_each = 3});
    settle(*this);
    pass(seconds(5));
  }
  static SimulationOptions options_with(WhenIsolated policy) {
    SimulationOptions options = small_cluster(1, 9, 90, 7200);
    options.link.delay = milliseconds(40);
    options.rules.rules[0].when_isolated = policy;
    return options;
  }
  void pass(Duration time) { run_until(now() + time); }
  std::uint64_t urgent_from(NodeIndex node) {
    return engine(node).counts().sent[static_cast<std::size_t>(Purpose::urgent)].packets;
  }
};

ExperimentResult guarded(std::size_t nodes_each, Duration delay, double load, Spread spread) {
  ExperimentOptions options;
  options.nodes = 12;
  options.regions.nodes_each = nodes_each;
  options.link.delay = delay;
  options.load = load;
  options.spread = spread;
  options.admission = Admission::guarded;
  options.windows = 10;
  return Experiment(options).run({});
}

}  // namespace

TEST_SUITE("sim.regions") {
  TEST_CASE("a count goes once to each far region, and is everywhere after one way") {
    World world;
    const std::uint64_t before = world.urgent_from(0);
    CHECK(world.request(0, "alice", 90) == true);
    world.pass(milliseconds(42));
    for (NodeIndex node = 0; node < 9; ++node) CHECK(viewed(world, node, "alice") == 90);
    CHECK(world.urgent_from(0) - before == 4);
  }

  TEST_CASE("a relay serves near peers of which only the sender has heard that they are a region") {
    struct NoNearHeartbeats : Simulation::Tap {
      explicit NoNearHeartbeats(const Endpoint& of_far) : far(of_far) {}
      bool on_sent(const Simulation::Datagram& datagram) override {
        return datagram.port == Port::heartbeat && datagram.to != 3 && datagram.from != far;
      }
      Endpoint far;
    };
    Simulation world(World::options_with(WhenIsolated::local));
    world.network().set_regions({.nodes_each = 3});
    for (const NodeIndex node : {0, 1, 2}) world.start(node);
    world.run_until(world.now() + seconds(3));
    world.add_tap(std::make_shared<NoNearHeartbeats>(world.heartbeat_endpoint(3)));
    world.start(3);
    world.run_until(world.now() + seconds(4));
    CHECK(world.request(3, "alice", 90) == true);
    world.run_until(world.now() + milliseconds(42));
    for (const NodeIndex node : {0, 1, 2}) CHECK(viewed(world, node, "alice") == 90);
  }

  TEST_CASE("whichever node of a region dies, the others get the counts") {
    for (NodeIndex dead = 3; dead < 6; ++dead) {
      CAPTURE(dead);
      World world;
      world.kill(dead);
      const auto arrives = [&](std::string_view caller, Duration within) {
        CHECK(world.request(0, caller, 90) == true);
        world.pass(within);
        for (NodeIndex node = 0; node < 9; ++node)
          if (node != dead) CHECK(viewed(world, node, caller) == 90);
      };
      arrives("alice", seconds(2));
      arrives("bob", milliseconds(42));
    }
  }

  TEST_CASE("deny: a region that is cut off denies, and the larger part goes on") {
    World world(WhenIsolated::deny);
    world.network().partition(std::vector<std::vector<NodeIndex>>{{0, 1, 2}, {3, 4, 5, 6, 7, 8}});
    world.pass(seconds(6));
    for (NodeIndex node = 0; node < 9; ++node) CHECK(world.request(node, "alice") == (node >= 3));
    world.network().heal();
    world.pass(seconds(10));
    CHECK(world.request(0, "alice") == true);
    CHECK(viewed(world, 0, "alice") == 7);
  }

  TEST_CASE("regions that are shut down do not isolate the last one") {
    World world(WhenIsolated::deny);
    for (NodeIndex node = 3; node < 9; ++node) world.leave(node, seconds(2));
    world.pass(seconds(10));
    CHECK(world.request(0, "alice") == true);
  }

  TEST_CASE("guarded: a long window holds beyond the largest peer delay") {
    SimulationOptions options = small_cluster(1, 3, 300, 2'592'000);
    options.link.delay = milliseconds(110);
    options.rules.rules[0].admission = Admission::guarded;
    Simulation world(options);
    settle(world);
    world.run_until(world.now() + seconds(5));
    int passed = 0;
    for (NodeIndex request = 0; request < 5000; ++request) {
      passed += world.request(request % 3, "alice") == true ? 1 : 0;
      world.run_until(world.now() + std::chrono::microseconds(400));
    }
    CHECK(passed <= 303);
    CHECK(passed >= 285);
  }

  TEST_CASE("guarded: the limit is used and kept, wherever the callers go") {
    for (const std::size_t nodes_each : {0U, 4U})
      for (const Spread spread :
           {Spread::even, Spread::zipf, Spread::one_node, Spread::one_region, Spread::moving}) {
        INFO(name(spread), " in regions of ", nodes_each);
        CHECK(guarded(nodes_each, milliseconds(40), 0.8, spread).false_rejection_pct.mean <= 1);
        for (const double load : {1.2, 10.0}) {
          const ExperimentResult result = guarded(nodes_each, milliseconds(40), load, spread);
          CHECK(result.over_admission_pct.mean <= 1);
          CHECK(result.admitted_pct_mean - result.over_admission_pct.mean >= 99);
        }
      }
  }

  TEST_CASE("guarded: among near nodes, one with all callers is not held to an equal share") {
    CHECK(guarded(0, std::chrono::microseconds(500), 10, Spread::one_node).false_rejection_pct.mean < 2);
  }

  TEST_CASE("recent hits may seem younger than they are, but never older") {
    Random random(1);
    RecentHits recent;
    recent.follow(0);
    std::vector<Instant> hits;
    Instant now = Simulation::start_of_time;
    for (int step = 0; step < 1000; ++step) {
      now += milliseconds(random.below(10));
      hits.insert(hits.end(), 1 + random.below(5), now);
      recent.on_published(hits.size(), now, milliseconds(100));
      const Instant then = now - milliseconds(random.below(99)) - std::chrono::microseconds(500);
      CHECK(recent.since(then, hits.size()) >=
            static_cast<double>(hits.end() - std::upper_bound(hits.begin(), hits.end(), then)));
    }
    CHECK(recent.since(now + milliseconds(1), hits.size() + 2) == 2);
  }
}

}  // namespace starling::sim
