/// Urgent counts while a large periodic flush is under way.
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
