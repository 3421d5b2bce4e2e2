/// When urgent counts and their acks are sent, beside other traffic.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "net.hpp"

namespace starling {

TEST_SUITE("engine.flush_order") {
  TEST_CASE("a periodic flush leaves egress for urgent counts") {
    Net net(one_limit(10, 3600));
    EngineOptions narrow = net.options_for(OriginId{1});
    narrow.egress_bytes_per_s = 200'000;
    Net::Side& a = net.add(narrow);
    Net::Side& b = net.add();
    net.settle();
    for (int i = 0; i < 1500; ++i) net.ask(a, fmt::format("user-{}", i));
    while (a.engine->counts().gossip.lazy_flushes == 0) net.pass(std::chrono::microseconds(500));
    net.ask(a, "urgent", 10);
    net.pass(std::chrono::milliseconds(1));
    CHECK(net.total(b, "urgent") == 10);
    net.pass(std::chrono::seconds(1));
    CHECK(b.engine->sizes().counters == 1501);
  }

  TEST_CASE("a node that a delta wakes sends the acks that are nearly due") {
    using std::chrono::milliseconds;
    Net net(one_limit(10, 3600));
    Net::Side& first = net.add();
    Net::Side& second = net.add();
    net.add();
    net.settle();
    std::vector<int> received(3);
    net.copies = [&](const Net::Datagram& datagram, std::size_t to) {
      received[to] += datagram.via == Port::sync ? 1 : 0;
      return 1;
    };
    net.ask(first, "alice", 10);
    net.pass(milliseconds(22));
    CHECK(received == std::vector{0, 1, 1});
    net.now += milliseconds(2);  // `pass` would wake all nodes
    net.ask(second, "bob", 10);
    second.engine->on_tick(net.now, net.wall(), second);
    net.deliver();
    CHECK(received == std::vector{2, 1, 2});  // the delta, and the ack of the third node
    net.pass(milliseconds(100));
    CHECK(received == std::vector{2, 3, 2});  // the other acks prevent a retransmission
  }

  TEST_CASE("an urgent count overtakes a periodic flush that waits for acks") {
    Net net(one_limit(10, 3600));
    Net::Side& a = net.add();
    Net::Side& b = net.add();
    net.settle();
    for (int i = 0; i < 5000; ++i) net.ask(a, fmt::format("user-{}", i));
    net.copies = [&](const Net::Datagram& datagram, std::size_t to) {
      return datagram.via == Port::sync && to == a.index ? 0 : 1;
    };
    while (a.engine->counts().gossip.lazy_flushes == 0) net.pass(std::chrono::microseconds(500));
    net.ask(a, "urgent", 10);
    net.pass(std::chrono::milliseconds(1));
    CHECK(net.total(b, "urgent") == 10);
  }
}

}  // namespace starling
