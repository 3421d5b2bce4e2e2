// What a node does beside nodes of other versions.
#include <doctest/doctest.h>

#include <set>

#include "net.hpp"

namespace starling {
namespace {

using namespace std::chrono_literals;

void give_plan(Net& net, Net::Side& side) {
  REQUIRE(side.engine->admin().set_override({.rule = "per-principal", .limits = {{50, 3600}}}, {}, "",
                                            net.now, net.wall(), side));
}

/// Starts a node that calls itself `software`, and gives it a plan.
void add_holder(Net& net, const std::string& software) {
  EngineOptions options = net.options_for(OriginId{1});
  options.software = software;
  Net::Side& holder = net.add(options);
  net.resolve();
  net.pass(5s);
  give_plan(net, holder);
}

TEST_SUITE("engine.versions") {
  TEST_CASE("a node before 0.13.0 is no peer, and keeps a starting node unready while it has records") {
    for (const auto& [software, has_file] :
         {std::pair("0.1.0", false), std::pair("0.7.0+3a3eef2", true), std::pair("0.12.0", false),
          std::pair("0.12.0+fef218f5", true)}) {
      Net net(one_limit(10, 3600));
      add_holder(net, software);
      Net::Side& side = net.add();
      if (has_file) give_plan(net, side);
      Engine& joiner = *side.engine;
      joiner.begin_join(net.now);
      net.resolve();
      net.pass(60s);
      CHECK(joiner.state() == EngineState::joining);
      CHECK(joiner.counts().nodes_count == 1);
      CHECK(joiner.lifecycle().held_by().value_or(RecordHolder{}).obstacle == JoinObstacle::too_old);
    }
  }

  TEST_CASE("later versions are peers") {
    for (const std::string software : {"0.13.0", "0.13.0+af84ec91", "0.14.0", "0.100.0", "1.0.0"}) {
      CAPTURE(software);
      Net net(one_limit(10, 3600));
      add_holder(net, software);
      const Engine& joiner = *net.add().engine;
      net.resolve();
      net.pass(20s);
      CHECK(joiner.state() == EngineState::ready);
      CHECK(joiner.counts().overrides.used == 1);
    }
  }

  TEST_CASE("heartbeats have the bits without which a peer of 0.13.0 stops confirming and renewing") {
    Net net(one_limit(10, 3600));
    wire::Decoder decoder(KeyedHash("starling").cluster_tag());
    std::set<std::uint32_t> told;
    net.alter = [&](Net::Datagram& datagram, std::size_t) {
      if (decoder.open(datagram.bytes, datagram.via) == wire::Kind::heartbeat)
        told.insert(decoder.heartbeat().value()->features);
    };
    net.add();
    net.add();
    net.settle();
    CHECK(told == std::set{(1U << 20U) | (1U << 21U)});
  }
}

}  // namespace
}  // namespace starling
