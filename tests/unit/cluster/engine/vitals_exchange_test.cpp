#include "engine/vitals_exchange.hpp"

#include <doctest/doctest.h>

#include "net.hpp"

namespace starling {
namespace {

TEST_SUITE("engine.vitals_exchange") {
  TEST_CASE(
      "however often operators look, each peer is asked once in half a second; strangers get no answer") {
    Net net(one_limit(10, 10));
    Net::Side& a = net.add();
    Net::Side& b = net.add();
    net.add();
    net.settle();
    b.engine->vitals().tend({.requests = 7}, net.now, b);
    CHECK(net.wire.size() == 1);
    net.wire.clear();
    for (int i = 0; i < 100; ++i) a.engine->vitals().ask_all(net.now, a);
    CHECK(net.wire.size() == 2);
    net.deliver();
    CHECK(a.engine->peers(net.now)[0].figures == wire::NodeFigures{.requests = 7});
    CHECK(a.engine->peers(net.now)[0].unanswered_count == 0U);
    CHECK(b.engine->peers(net.now)[0].unanswered_count == 1U);
    CHECK_FALSE(net.forge(a, wire::Vitals{.sender = {2}, .recipient = {1}, .wants_answer = true}));
    CHECK(net.wire.empty());
  }

  TEST_CASE("when one peer does not answer, all are asked") {
    Net net(one_limit(10, 10));
    Net::Side& a = net.add();
    for (int i = 0; i < 3; ++i) net.add();
    net.settle();
    a.engine->vitals().tend({}, net.now, a);
    REQUIRE(net.wire.size() == 1);
    net.wire.clear();
    a.engine->vitals().tend({}, net.now + std::chrono::seconds(1), a);
    CHECK(net.wire.size() == 3);
  }
}

}  // namespace
}  // namespace starling
