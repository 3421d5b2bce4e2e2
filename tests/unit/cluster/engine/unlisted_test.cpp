/// Without a key, only the nodes that a neighborhood lists, or a peer names, get in.
#include <doctest/doctest.h>

#include <chrono>
#include <vector>

#include "net.hpp"

namespace starling {
namespace {

/// Two nodes that list each other, with a caller who has used 8 of 10, and a third node that lists both.
struct Newcomer : Net {
  Newcomer() : Net(one_limit(10, 3600)) {
    add();
    add();
    settle();
    REQUIRE(ask(sides[0], "alice", 8));
    pass(std::chrono::milliseconds(300));
    list_all_at(add());
  }

  void list_all_at(Side& side) {
    std::vector<Endpoint> all;
    all.reserve(sides.size());
    for (const Side& each : sides) all.push_back(each.address);
    side.engine->on_resolved(all, now, side);
  }
  Side& third() { return sides[2]; }
  std::uint32_t nodes_at(std::size_t index) { return sides[index].engine->counts().nodes_count; }
};

/// The last old pod of a rollout is told to stop, while its DNS cache still lacks the new pod.
struct LastOldPod : Net {
  explicit LastOldPod(bool is_join_timeout_hard = false) : Net(one_limit(10, 3600)) {
    for (const std::uint64_t origin : {1U, 2U}) {
      EngineOptions options = options_for(OriginId{origin});
      options.unlisted_timeout = std::chrono::seconds(25);
      options.is_join_timeout_hard = is_join_timeout_hard;
      Side& side = add(options);
      list_only(old(), side);
    }
    REQUIRE(ask(old(), "alice", 8));
    run(std::chrono::seconds(3));
    old().engine->begin_leave(now, old());
    old().engine->finish_leave(now + std::chrono::seconds(10));
  }

  void list_only(const Side& listed, Side& at) { at.engine->on_resolved({&listed.address, 1}, now, at); }
  void run(Duration duration) {
    for (const Instant end = now + duration; now < end; now += std::chrono::milliseconds(10))
      pass(std::chrono::microseconds(1));
  }
  Side& old() { return sides[0]; }
  Side& young() { return sides[1]; }
};

TEST_SUITE("engine.unlisted") {
  TEST_CASE("the last old pod hands its counts over when DNS lists its successor, and no longer itself") {
    for (const bool is_join_timeout_hard : {false, true}) {
      LastOldPod net(is_join_timeout_hard);
      net.list_only(net.young(), net.young());
      net.run(std::chrono::seconds(27));
      REQUIRE(net.old().engine->state() == EngineState::leaving);
      REQUIRE(net.young().engine->state() == EngineState::joining);

      net.list_only(net.young(), net.old());
      net.run(std::chrono::seconds(3));
      CHECK(net.old().engine->state() == EngineState::left);
      CHECK(net.young().engine->state() == EngineState::ready);
      CHECK(net.total(net.young(), "alice") == 8);
    }
  }

  TEST_CASE("a successor that has been let in, and stops too, delays no stop") {
    LastOldPod net;
    net.list_only(net.young(), net.old());
    net.run(std::chrono::milliseconds(30));
    REQUIRE(net.old().engine->counts().nodes_count == 2);
    net.young().engine->begin_leave(net.now, net.young());
    net.young().engine->finish_leave(net.now + std::chrono::seconds(10));
    net.run(std::chrono::seconds(2));
    for (const Net::Side& side : net.sides) CHECK(side.engine->state() == EngineState::left);
  }

  TEST_CASE("a node that is never listed delays a stop by at most the unlisted timeout") {
    LastOldPod net;
    net.run(std::chrono::milliseconds(35'100));
    CHECK(net.old().engine->state() == EngineState::left);
    CHECK(net.total(net.young(), "alice") == 0);
  }

  TEST_CASE("an unlisted node delays no stop if the neighborhood has only addresses") {
    Newcomer net;
    net.pass(std::chrono::milliseconds(100));
    for (const std::size_t index : {0U, 1U}) {
      net.sides[index].engine->begin_leave(net.now, net.sides[index]);
      net.sides[index].engine->finish_leave(net.now + std::chrono::seconds(10));
      net.pass(std::chrono::milliseconds(500));
      CHECK(net.sides[index].engine->state() == EngineState::left);
    }
  }

  TEST_CASE("an unlisted node stays unready, gets only bare headers, and changes nothing") {
    Newcomer net;
    net.copies = [](const Net::Datagram& datagram, std::size_t to) {
      if (to == 2 && datagram.from != 2) CHECK(datagram.bytes.size() == wire::header_bytes);
      return 1;
    };
    REQUIRE(net.ask(net.third(), "alice", 5));
    const RuntimeOverride learning{.kind = RuntimeOverride::Kind::learning, .learning = true};
    REQUIRE(net.third().engine->admin().set_override(learning, {}, "me", net.now, net.wall(), net.third()));
    net.pass(std::chrono::seconds(20));

    CHECK(net.third().engine->state() == EngineState::joining);
    CHECK(net.third().engine->lifecycle().held_by().value_or(RecordHolder{}).obstacle ==
          JoinObstacle::unlisted);
    CHECK(net.total(net.third(), "alice") == 5);
    CHECK(net.total(net.sides[0], "alice") == 8);
    CHECK_FALSE(net.ask(net.sides[0], "alice", 3));
    CHECK(net.nodes_at(0) == 2);
  }

  TEST_CASE("it is enough that one ready node lists the new one, which then has the counts") {
    Newcomer net;
    net.pass(std::chrono::seconds(3));
    REQUIRE(net.third().engine->state() == EngineState::joining);
    net.list_all_at(net.sides[0]);
    net.pass(std::chrono::seconds(1));

    CHECK(net.third().engine->state() == EngineState::ready);
    CHECK(net.total(net.third(), "alice") == 8);
    CHECK(net.nodes_at(1) == 3);
  }

  TEST_CASE("a node that is let in late still has the time of a join to meet the others") {
    Newcomer net;
    net.pass(std::chrono::seconds(3));
    net.copies = [](const Net::Datagram& datagram, std::size_t to) {
      return datagram.from + to == 3 ? 0 : 1;
    };
    net.list_all_at(net.sides[0]);
    net.pass(std::chrono::milliseconds(500));
    REQUIRE(net.nodes_at(2) == 2);
    CHECK(net.third().engine->state() == EngineState::joining);

    net.pass(std::chrono::seconds(2));
    CHECK(net.third().engine->state() == EngineState::ready);
  }

  TEST_CASE("a ready peer of another cluster does not end the wait for a neighbor's overrides") {
    for (const bool has_override : {false, true}) {
      Net net(one_limit(10, 3600));
      Net::Side& holder = net.add();
      Net::Side& empty = net.add();
      for (Net::Side* side : {&holder, &empty})
        side->engine->on_resolved({&side->address, 1}, net.now, *side);
      net.pass(std::chrono::milliseconds(500));
      const RuntimeOverride learning{.kind = RuntimeOverride::Kind::learning, .learning = true};
      if (has_override)
        REQUIRE(holder.engine->admin().set_override(learning, {}, "me", net.now, net.wall(), holder));

      Net::Side& young = net.add();
      const std::vector<Endpoint> all{holder.address, empty.address, young.address};
      young.engine->on_resolved(all, net.now, young);
      empty.engine->on_resolved(std::span(all).last(2), net.now, empty);
      net.pass(std::chrono::seconds(5));
      REQUIRE(young.engine->counts().nodes_count == 2);
      CHECK(young.engine->state() == (has_override ? EngineState::joining : EngineState::ready));
    }
  }

  TEST_CASE("the wait ends when the ports of the refusing nodes close") {
    Newcomer net;
    net.pass(std::chrono::seconds(3));
    for (const std::size_t index : {0U, 1U}) {
      REQUIRE(net.third().engine->state() == EngineState::joining);
      net.sides[index].engine.reset();
      net.third().engine->on_refused(net.sides[index].address, net.now);
      net.pass(std::chrono::milliseconds(2500));
    }
    CHECK(net.third().engine->state() == EngineState::ready);
  }

  TEST_CASE("plain counts need both the origin and the address of a peer") {
    Newcomer net;
    std::vector<std::byte> delta;
    net.copies = [&](const Net::Datagram& datagram, std::size_t to) {
      if (datagram.from != 0 || to != 1 || wire::kind_of(datagram.bytes) != wire::Kind::delta) return 1;
      if (delta.empty()) delta = datagram.bytes;
      return 0;
    };
    REQUIRE(net.ask(net.sides[0], "bob", 9));
    net.pass(std::chrono::milliseconds(300));
    REQUIRE(net.total(net.sides[1], "bob") == 0);

    net.hand_over({.from = 2, .via = Port::sync, .bytes = delta}, 1);
    CHECK(net.total(net.sides[1], "bob") == 0);
    net.hand_over({.from = 0, .via = Port::sync, .bytes = delta}, 2);
    CHECK(net.total(net.third(), "bob") == 0);
    net.hand_over({.from = 0, .via = Port::sync, .bytes = delta}, 1);
    CHECK(net.total(net.sides[1], "bob") == 9);
  }

  TEST_CASE("two machines meet although both send from addresses that nobody lists") {
    Net net(one_limit(10, 3600));
    net.add();
    net.add();
    net.alter = [](Net::Datagram& datagram, std::size_t /*to*/) {
      datagram.source = Address::v4(10, 0, 1, static_cast<std::uint8_t>(datagram.from + 1));
    };
    net.settle();
    REQUIRE(net.ask(net.sides[0], "alice", 8));
    net.pass(std::chrono::seconds(1));

    for (const Net::Side& side : net.sides) CHECK(side.engine->counts().nodes_count == 2);
    CHECK(net.total(net.sides[1], "alice") == 8);
  }
}

}  // namespace
}  // namespace starling
