/// Nodes that start from what others have saved or left to them.
#include <doctest/doctest.h>

#include <string>

#include "backup.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t thirty_days_s = 30 * 24 * 3600;

/// Origin 1 has counted one hit of alice, and has stopped.
struct Restarted : Net {
  Backup backup;

  explicit Restarted(RuleSet set = one_limit(1000, thirty_days_s)) : Net(std::move(set)) {
    ask(add(), "alice");
    settle();
    backup = Backup::of_stopped(*this, sides[0]);
  }
  /// DNS lists only itself.
  Side& start_alone() {
    Side& side = backup.start(*this);
    side.engine->on_resolved(std::span(&side.address, 1), now, side);
    pass(milliseconds(500));
    REQUIRE(side.engine->counts_as() == OriginId{1});
    return side;
  }
};

TEST_SUITE("engine.restart") {
  TEST_CASE("the guard holds back a node that continues an origin like any other") {
    RuleSet rules = one_limit(1000, thirty_days_s);
    rules.rules[0].admission = Admission::guarded;
    Restarted net(rules);
    Net::Side& heir = net.start_alone();
    Net::Side& other = net.add();
    net.settle();
    for (Net::Side* side : {&heir, &other}) {
      const std::string who = std::to_string(side->index);
      CHECK(net.ask(*side, who, 450));
      side->engine->on_tick(net.now, net.wall(), *side);
      CHECK_FALSE(net.ask(*side, who, 200));  // published, but still on their way
      net.pass(milliseconds(200));
      CHECK(net.ask(*side, who, 270));
      net.pass(milliseconds(200));
      CHECK(net.ask(*side, who, 170));  // more than an equal share, for the busiest node
      net.pass(milliseconds(200));
    }
  }
}

}  // namespace
}  // namespace starling
