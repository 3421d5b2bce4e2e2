/// Hits that are given back, among several nodes.
#include <doctest/doctest.h>

#include <array>
#include <chrono>

#include "net.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

CountedDecision tell(Net& net, std::size_t side, std::string_view principal, Hits hits, bool is_refund) {
  const std::array<Entry, 1> entries{Entry{.key = "principal", .value = principal}};
  const Descriptor descriptor{.entries = entries, .hits = hits, .is_refund = is_refund};
  return net.sides[side].engine->decide({.descriptors = std::span(&descriptor, 1)}, net.now, net.wall());
}

Hits used(Net& net, std::size_t side, std::string_view principal = "alice") {
  return tell(net, side, principal, 0, false).limits[0].used;
}

TEST_SUITE("engine.refunds") {
  TEST_CASE("hits can be given back at any node, and all see it soon") {
    Net net(one_limit(1000, 3600));
    for (int i = 0; i < 3; ++i) net.add();
    net.settle();
    tell(net, 0, "alice", 1000, false);
    net.pass(milliseconds(100));
    for (std::size_t side = 0; side < 3; ++side) CHECK(used(net, side) == 1000);
    CHECK(tell(net, 1, "alice", 400, true).allowed);
    net.pass(milliseconds(100));
    for (std::size_t side = 0; side < 3; ++side) CHECK(used(net, side) == 600);
  }

  TEST_CASE("a refund at another node waits for a charge that is still on its way") {
    Net net(one_limit(1'000'000, 3600));
    for (int i = 0; i < 2; ++i) net.add();
    net.settle();
    tell(net, 0, "alice", 800, false);
    CHECK(tell(net, 1, "alice", 500, true).allowed);
    CHECK(used(net, 1) == 0);
    net.pass(seconds(12));
    for (std::size_t side = 0; side < 2; ++side) CHECK(used(net, side) == 300);
  }

  TEST_CASE("a node that joins later knows what was given back") {
    Net net(one_limit(1000, 3600));
    for (int i = 0; i < 2; ++i) net.add();
    net.settle();
    tell(net, 0, "alice", 800, false);
    tell(net, 0, "alice", 500, true);
    net.add();
    net.settle();
    CHECK(used(net, 2) == 300);
  }

  TEST_CASE("`top` shows what is used, and no callers that are only refunds") {
    Net net(one_limit(1000, 3600));
    net.add();
    net.settle();
    tell(net, 0, "alice", 800, false);
    tell(net, 0, "alice", 500, true);
    for (const TopQuery::By by : {TopQuery::By::usage, TopQuery::By::hits}) {
      const TopView view = net.sides[0].engine->admin().top({.by = by}, net.now, net.wall(), net.sides[0]);
      REQUIRE(view.rows.size() == 1);
      CHECK(view.rows[0].principal == "principal=alice");
      CHECK(view.rows[0].used == 300);
    }
  }
}

}  // namespace
}  // namespace starling
