// What stays behind when a long window ends, or when a node leaves? `starling-chaos` has no window above a
// day, and no node that waits for records.
#include <doctest/doctest.h>

#include "rack.hpp"

namespace starling::rack {
namespace {

/// Draws starts, stops and ends of periods. Some nodes stay in their join, and answer checks meanwhile.
class DrawnRemovals {
 public:
  explicit DrawnRemovals(std::uint64_t seed) : random_(seed) {}

  /// Returns how many periods have ended while a node had unpublished hits in them.
  int live() {
    rack_.start_cluster(2);
    rack_.set_plan(rack_.machines[0], 5);
    for (int event = 0; event < 40; ++event) {
      draw(rack_.machines[random_.below(4)]);
      rack_.run(20ms * random_.below(100));
      for (Machine& each : rack_.machines)
        if (each.is(EngineState::left)) each.engine.reset();
    }
    return unpublished_count_;
  }

 private:
  void draw(Machine& at) {
    if (!at.engine) {
      at.drops_counts = random_.chance(0.5);
      rack_.start(at);
      return rack_.resolve();
    }
    if (at.is(EngineState::leaving)) return;
    switch (random_.below(10)) {
      case 0:
        return rack_.begin_stop(at);
      case 1:
        return at.engine.reset();
      case 2:
        at.drops_counts = false;
        return;
      case 3:
        return end_period();
      default:
        for (auto calls = random_.below(50); calls > 0; --calls)
          rack_.call(at, std::to_string(random_.below(100)));
    }
  }

  /// The rack recounts each node that removes something.
  void end_period() {
    for (Machine& each : rack_.machines) {
      if (each.engine && !each.engine->gossip().long_windows().due().empty()) ++unpublished_count_;
      each.clock_error += std::chrono::days(120);
    }
    rack_.run(12s);
  }

  Random random_;
  Rack rack_{random_.chance(0.5) ? "month" : "3d"};
  int unpublished_count_ = 0;
};

}  // namespace

TEST_SUITE("sim.removals") {
  TEST_CASE("the end of a long window leaves nothing in the tables and queues, also during a join") {
    int unpublished_count = 0;
    for_each_start_seed(40, [&](std::uint64_t seed) { unpublished_count += DrawnRemovals(seed).live(); });
    CHECK(unpublished_count > 0);
  }

  TEST_CASE("a node that leaves during a start holds it up no longer") {
    for_each_start_seed(40, [](std::uint64_t seed) {
      Random random(seed);
      Rack rack(random.chance(0.5) ? "month" : "1d");
      Machine& holder = rack.machines[0];
      Machine& young = rack.machines[1];
      rack.start_cluster(1);
      random.chance(0.5) ? rack.set_plan(holder, 5) : (void)rack.call(holder, "a");

      young.drops_counts = true;
      rack.start(young);
      rack.resolve();
      rack.run(1s + 20ms * random.below(500));
      REQUIRE(young.is(EngineState::joining));

      // The machine stays silent afterwards, so only the goodbye tells that the holder has gone.
      holder.is_silent = true;
      rack.begin_stop(holder);
      while (!holder.is(EngineState::left)) rack.run(20ms);
      rack.run(2500ms);
      CHECK(young.is(EngineState::ready));
    });
  }

  TEST_CASE("a goodbye ends the wait for a holder that the starting node has never met, however late it is") {
    for (const Duration delay : {0s, 1s, 4s, 11s}) {
      CAPTURE(delay / 1s);
      Rack rack;
      Machine& holder = rack.machines[0];
      Machine& young = rack.machines[1];
      rack.start_cluster(1);
      rack.set_plan(holder, 5);

      // DNS also lists a dead machine, so the join ends only by its timeout, unless a holder prevents that.
      rack.start(rack.machines[2]);
      rack.start(young);
      rack.resolve();
      rack.machines[2].engine.reset();
      rack.machines[2].is_silent = holder.is_silent = young.drops_counts = true;

      // Only the holder's first heartbeat arrives. It tells of the plan, but proves nothing.
      int sent_count = 0;
      std::vector<Machine::Packet> goodbyes;
      rack.is_lost = [&](const Machine::Packet& packet) {
        if (packet.to != young.address) return false;
        if (holder.is(EngineState::left)) goodbyes.push_back(packet);
        return ++sent_count > 1;
      };
      rack.run(600ms);
      holder.engine->begin_leave(rack.now, holder);
      holder.engine->finish_leave(rack.now);
      rack.run(40ms);
      REQUIRE_FALSE(goodbyes.empty());
      const Machine::Packet goodbye = goodbyes.front();

      rack.run(delay);
      CHECK(young.is(EngineState::joining));
      rack.is_lost = nullptr;
      rack.carry(holder, goodbye);
      rack.run(6s);
      CHECK(young.is(EngineState::ready));
    }
  }

  TEST_CASE("a running call counts once, however often the lease of its rule changes and changes back") {
    Rack rack;
    Machine& node = rack.machines[0];
    rack.start_cluster(1);
    const auto set_lease = [&](std::string_view lease) {
      const std::string text =
          fmt::format("rules: [{{name: calls, match: {{}}, at_once: 2, lease: {}}}]", lease);
      node.engine->replace_rules(parse_config(text, "f").value().rules);
    };
    const auto begins_call = [&] {
      const Entry entry{"customer", "a"};
      const Descriptor caller{.entries = std::span(&entry, 1)};
      return node.engine->decide({.descriptors = std::span(&caller, 1)}, rack.now, rack.wall(node)).allowed;
    };
    set_lease("10m");
    CHECK(begins_call());
    for (const std::string_view lease : {"1h", "10m", "1h"}) set_lease(lease);
    CHECK(begins_call());
    CHECK_FALSE(begins_call());
  }
}

}  // namespace starling::rack
