/// A full table of counters: what gives way, and what is fetched later.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "net.hpp"
#include "rules/limit_window.hpp"

namespace starling {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

/// Its first node has room for 100 counters.
struct SmallTable : Net {
  explicit SmallTable(RuleSet set) : Net(std::move(set)) {
    EngineOptions options = options_for(OriginId{1});
    options.counters_max = 100;
    add(options);
  }
  Engine& small() { return *sides[0].engine; }
  void ask_many(int callers, std::size_t side = 0) {
    for (int i = 0; i < callers; ++i) ask(sides[side], fmt::format("user-{}", i));
  }
};

TEST_SUITE("engine.full_table") {
  TEST_CASE("what was refused is fetched when there is room, and not before") {
    SmallTable net(one_limit(1000, 3600));
    RuleSet sliding = one_limit(1000, 7);
    sliding.rules[0].algorithm = Algorithm::sliding_window;  // so that its ended window stays
    net.small().replace_rules(sliding);
    net.ask_many(100);
    net.small().replace_rules(net.rules);
    Net::Side& origin = net.add();
    net.add();
    net.settle();
    net.ask(origin, "alice", 600);
    net.pass(seconds(1));
    SUBCASE("from its origin") {}
    SUBCASE("from a third node") {
      origin.engine.reset();
    }
    const std::uint64_t refused = net.small().counts().counters_refused;
    net.pass(seconds(6));
    REQUIRE(net.total(net.sides[0], "alice") == 0);
    CHECK(net.small().counts().counters_refused == refused);
    net.pass(seconds(11));
    CHECK(net.total(net.sides[0], "alice") == 600);
  }

  TEST_CASE(
      "a node that refuses all counts of a dead origin again and again asks for them ever more rarely") {
    SmallTable net(one_limit(1000, 3600));
    net.small().replace_rules(one_limit(1000, 1));
    Net::Side& origin = net.add();
    net.add();

    // A former peer would be remembered in any case, so the small node never meets this one.
    net.copies = [](const Net::Datagram& datagram, std::size_t to) {
      return to == 0 || datagram.from == 0 ? 0 : 1;
    };
    net.settle();
    net.ask(origin, "alice", 600);
    net.pass(seconds(1));
    origin.engine.reset();
    net.pass(seconds(5));

    // The table has room for a second in each round, but no answer arrives in that time.
    net.copies = [&](const Net::Datagram& datagram, std::size_t to) {
      return to == 0 && datagram.via == Port::sync && net.small().has_room() ? 0 : 1;
    };
    for (int round = 0; round < 15; ++round) {
      net.ask_many(200);
      net.pass(seconds(4));
    }
    CHECK(net.small().counts().gossip.refetches >= 3);
    CHECK(net.small().counts().gossip.refetches <= 6);
  }

  TEST_CASE("an ended window gives way, unless there is room or a decision needs it") {
    RuleSet rules = one_limit(10, 60);
    int callers = 70;
    bool stays = true;
    SUBCASE("fixed") {
      stays = false;
    }
    SUBCASE("with room") {
      callers = 40;
    }
    SUBCASE("sliding") {
      rules.rules[0].algorithm = Algorithm::sliding_window;
    }
    SUBCASE("of the length of calls") {
      rules.rules[0].limits[0].window_s = 67;
      stays = false;
    }
    SmallTable net(rules);
    net.ask_many(callers);
    net.now += seconds(rules.rules[0].limits[0].window_s);
    net.ask_many(callers);
    CHECK((net.small().counts().counters_expired == 0) == stays);
    if (!stays) CHECK(net.small().counts().uncounted == 0);
  }

  TEST_CASE("ended windows give way to the counts of a peer, unless it has other rules") {
    SmallTable net(one_limit(10, 2));
    Net::Side& peer = net.add();
    bool is_same = true;
    SUBCASE("the same rules") {}
    SUBCASE("other rules") {
      is_same = false;
      peer.engine->replace_rules(one_limit(11, 2));
    }
    net.settle();
    net.ask_many(95);
    net.pass(seconds(2));
    net.ask_many(10, 1);
    net.pass(seconds(1));
    CHECK((net.small().counts().counters_refused == 0) == is_same);
  }

  TEST_CASE("a window that has given way in part slides in at no node, nor at one that joins") {
    SmallTable net(one_limit(10, 60));
    Net::Side& small = net.sides[0];
    net.add();
    net.settle();
    const Entry entry{"principal", "alice"};
    const Descriptor descriptor{std::span(&entry, 1)};
    const Request alice{.descriptors = std::span(&descriptor, 1), .hits = 0};
    const CallCost refund{.hits = 4, .is_refund = true};
    Request report = alice;
    report.is_report = true;
    report.costs = std::span(&refund, 1);
    net.ask(small, "alice", 10);
    net.small().decide(report, net.now, net.wall());
    net.pass(seconds(60));
    bool gives_way = true;
    SUBCASE("the refund gives way, as the newest counter") {
      for (int i = 0; i < 100 && net.small().counts().counters_expired == 0; ++i)
        net.ask(small, std::to_string(i));
      REQUIRE(net.total(small, "alice") == 0);
      REQUIRE(net.small().counts().counters_expired == 1);
    }
    SUBCASE("with room") {
      gives_way = false;
    }
    net.rules.rules[0].algorithm = Algorithm::sliding_window;
    for (Net::Side& side : net.sides) side.engine->replace_rules(net.rules);
    net.add();
    net.settle();
    for (Net::Side& side : net.sides)
      CHECK(side.engine->peek(alice, net.now, net.wall()).limits[0].used == (gives_way ? 0 : 6));
  }

  TEST_CASE("an idle node makes room for what it has refused") {
    SmallTable net(one_limit(10, 60));
    net.ask_many(100);
    Net::Side& peer = net.add();
    for (Net::Side& side : net.sides) side.engine->replace_rules(one_limit(10, 3600));
    net.now += seconds(57);
    net.settle();
    net.ask(peer, "alice", 10);
    net.pass(seconds(1));
    REQUIRE(net.total(net.sides[0], "alice") == 0);
    net.pass(seconds(5));
    CHECK(net.total(net.sides[0], "alice") == 10);
  }

  TEST_CASE("an ended month gives way, and a running one never, whatever its billing day") {
    const auto month_from = [](std::uint32_t day) {
      const auto calendar = find_calendar({.starts_on = day, .time_zone = "Pacific/Auckland"});
      return Limit{10, envelope_s_of(Period::month), calendar.value_or(no_calendar)};
    };
    RuleSet rules = RuleSet::built_in();
    rules.rules[0].limits = {month_from(1)};
    SmallTable plain(rules);
    plain.ask_many(70);
    plain.now += hours(17 * 24);  // 1 February
    plain.ask_many(70);
    CHECK(plain.small().counts().uncounted == 0);

    for (std::uint32_t day = 1; day <= 31; ++day) {
      const Limit hers = month_from(day);
      rules.rules[0].overrides = {
          {.match = {{.key = "principal", .kind = Matcher::Kind::equal, .text = "alice"}}, .limits = {hers}}};
      SmallTable net(rules);
      net.ask(net.sides[0], "alice", 10);
      const std::uint64_t end_s = period_at(hers.calendar, net.wall()).end_s;
      net.now += seconds(end_s - 1 - ms_since_epoch(net.wall()) / 1000);
      net.ask_many(120);
      CHECK_FALSE(net.ask(net.sides[0], "alice"));
    }
  }
}

}  // namespace
}  // namespace starling
