#include "callers/log_exchange.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <type_traits>
#include <utility>

#include "../engine/net.hpp"

namespace starling {
namespace {

RuleSet calendar_limit(Period period) {
  RuleSet rules = RuleSet::built_in();
  rules.rules[0].limits = {Limit{1000, envelope_s_of(period), find_calendar({.period = period}).value()}};
  return rules;
}

/// Each caller is a secret, so it has clues. Only under a calendar limit is it in the roster too.
template <class Pages>
struct LogNet : Net {
  using Page = typename Pages::Page;
  /// Sees each page of the log under test, and returns whether it arrives.
  std::function<bool(const Page&, std::size_t from, std::size_t to)> on_page;
  wire::Decoder decoder{KeyedHash("starling").cluster_tag()};
  int callers_count = 0;

  explicit LogNet(std::size_t nodes_count, std::uint64_t egress_bytes_per_s = egress_bytes_per_s_default,
                  Period period = Period::month)
      : Net(std::is_same_v<Pages, RosterPages> ? calendar_limit(period) : one_limit(1000, 3600)) {
    for (std::size_t i = 0; i < nodes_count; ++i) {
      EngineOptions options = options_for(OriginId{i + 1});
      options.secret_keys.add("principal");
      options.egress_bytes_per_s = egress_bytes_per_s;
      add(options);
    }
    settle();
    copies = [this](const Datagram& datagram, std::size_t to) {
      if (!on_page || decoder.open(datagram.bytes, datagram.via) != wire::Kind::names) return 1;
      const auto& page = decoder.names().value()->*Pages::field;
      return !page || on_page(*page, datagram.from, to) ? 1 : 0;
    };
  }

  void add_callers(std::size_t node, int count) {
    for (; count > 0; --count) ask(sides[node], std::to_string(callers_count++));
  }

  /// The rows that the node would save.
  std::set<std::uint64_t> rows(std::size_t node) {
    std::set<std::uint64_t> found;
    sides[node].engine->saver().save_anew();
    sides[node].engine->saver().save(Slice::of_rows(1'000'000), [&](std::span<const std::byte> bytes) {
      if (decoder.open(bytes, Port::sync) != wire::Kind::names) return;
      const wire::Names& names = *decoder.names().value();
      if (!(names.*Pages::field)) return;
      if (names.clues)
        for (const Clue& clue : names.clues->clues) found.insert(clue.question);
      if (names.roster)
        for (const wire::RosterGroup& group : names.roster->groups)
          for (const CounterKey key : group.keys) found.insert(key.value);
    });
    return found;
  }
};

}  // namespace

TEST_SUITE("callers.log_exchange") {
  TEST_CASE_TEMPLATE("rows that a push has brought are not sent again", Pages, CluePages, RosterPages) {
    LogNet<Pages> net(3);
    int repeated = 0;
    net.on_page = [&](const auto& page, std::size_t, std::size_t) {
      repeated += page.role != Pages::Page::Role::push && !Pages::is_empty(page) ? 1 : 0;
      return true;
    };
    net.add_callers(0, 100);
    net.pass(std::chrono::seconds(2));
    CHECK(net.rows(2).size() >= 100);
    CHECK(repeated == 0);
  }

  TEST_CASE("while all nodes meet new callers, a name reaches each peer about once, in shared packets") {
    constexpr std::size_t nodes_count = 10;
    constexpr std::size_t callers_count = 1000;
    LogNet<RosterPages> net(nodes_count);
    std::size_t pages_count = 0;
    std::size_t rows_count = 0;
    for (std::size_t i = 0; i < 400 + callers_count; ++i) {
      if (i == 400)  // each node has pushed by now
        net.on_page = [&](const wire::RosterPage& page, std::size_t, std::size_t) {
          ++pages_count;
          for (const wire::RosterGroup& group : page.groups) rows_count += group.keys.size();
          return true;
        };
      // Two nodes meet each caller before either has told the other.
      net.ask(net.sides[i % nodes_count], std::to_string(i));
      net.ask(net.sides[(i + 3) % nodes_count], std::to_string(i));
      net.pass(std::chrono::milliseconds(2));
    }
    constexpr std::size_t needed = callers_count * (nodes_count - 1);
    CHECK(rows_count < needed * 11 / 10);
    CHECK(pages_count < needed / 10);
  }

  TEST_CASE("a peer that has a count has its name, so a crash loses no more names than counts") {
    // One hit waits for the periodic flush, and 900 are urgent.
    for (const auto& each : {std::pair(Period::day, 1U), {Period::day, 900U}, {Period::month, 1U}}) {
      const Hits hits = each.second;
      LogNet<RosterPages> net(2, egress_bytes_per_s_default, each.first);
      net.ask(net.sides[0], "alice", hits);
      for (int i = 0; i < 2000 && net.total(net.sides[1], "alice") == 0; ++i)
        net.pass(std::chrono::microseconds(500));
      CHECK(net.total(net.sides[1], "alice") == hits);
      CHECK(net.rows(1).size() == 1);
    }
  }

  TEST_CASE(
      "a name does not wait for a count if its check returns a lease, because any node may book the cost") {
    Net net(calendar_limit(Period::day));
    net.rules.rules[0].lease_s = 60;
    Engine& lender = *net.add().engine;
    net.add();
    net.settle();
    const Entry entry{"principal", "alice"};
    const Descriptor descriptor{std::span(&entry, 1)};
    const Request request{.descriptors = std::span(&descriptor, 1), .hits = 0};
    REQUIRE_FALSE(lender.decide(request, net.now, net.wall(), BeginsCall::yes).lease.empty());
    lender.on_tick(net.now, net.wall(), net.sides[0]);
    CHECK(std::ranges::any_of(net.wire, [](const Net::Datagram& datagram) {
      return wire::kind_of(datagram.bytes) == wire::Kind::names;
    }));
  }

  TEST_CASE("a node that has missed a push asks without waiting for an agreement") {
    LogNet<RosterPages> net(20);  // would wait for 1.9 s
    const auto push = [&](std::size_t node, std::string_view caller, int then_ms) {
      net.ask(net.sides[node], caller, 900);
      net.pass(std::chrono::milliseconds(then_ms));
    };
    for (std::size_t node = 0; node < 20; ++node) push(node, std::to_string(node), 2);  // all agree
    net.on_page = [](const auto&, std::size_t, std::size_t to) { return to != 1; };
    push(0, "lost", 25);
    net.on_page = {};
    push(0, "last", 1400);
    CHECK(net.rows(1).size() == 22);
  }

  TEST_CASE("names that a dead node pushed to one peer reach the others, while new callers keep coming") {
    LogNet<RosterPages> net(4);
    const auto meet_callers = [&](std::size_t count) {
      for (std::size_t i = 0; i < count; ++i) {
        net.add_callers(1 + i % 3, 1);
        net.pass(std::chrono::milliseconds(20));
      }
    };
    meet_callers(50);
    net.on_page = [](const auto&, std::size_t from, std::size_t to) { return from != 0 || to == 1; };
    net.ask(net.sides[0], "alice", 900);
    net.pass(std::chrono::milliseconds(1));
    const std::set<std::uint64_t> of_the_dead = net.rows(0);
    net.sides[0].engine.reset();
    REQUIRE_FALSE(std::ranges::includes(net.rows(3), of_the_dead));
    meet_callers(100);
    for (const std::size_t node : {1U, 2U, 3U}) CHECK(std::ranges::includes(net.rows(node), of_the_dead));
  }

  TEST_CASE_TEMPLATE("a peer that never answers holds up no other", Pages, CluePages, RosterPages) {
    LogNet<Pages> net(3);
    net.on_page = [](const auto&, std::size_t from, std::size_t to) { return from != 0 || to != 2; };
    net.add_callers(0, 1000);
    net.pass(std::chrono::seconds(3));
    CHECK(net.rows(2).size() >= 1000);
    CHECK(net.rows(2) == net.rows(0));
  }

  TEST_CASE_TEMPLATE("a first push hides no rows of a dead node", Pages, CluePages, RosterPages) {
    LogNet<Pages> net(3);
    net.on_page = [](const auto&, std::size_t, std::size_t to) { return to != 2; };
    net.add_callers(0, 10);
    net.pass(std::chrono::milliseconds(300));
    net.sides[0].engine.reset();
    net.on_page = {};
    net.add_callers(1, 1);
    net.pass(std::chrono::seconds(3));
    CHECK(net.rows(2).size() >= 11);
    CHECK(net.rows(2) == net.rows(1));
  }

  TEST_CASE_TEMPLATE("a node pushes all its rows before it leaves", Pages, CluePages, RosterPages) {
    LogNet<Pages> net(3, 1U << 20U);
    net.on_page = [](const auto& page, std::size_t, std::size_t) {
      return page.role == Pages::Page::Role::push;
    };
    net.add_callers(0, 8000);
    Engine& leaver = *net.sides[0].engine;
    leaver.begin_leave(net.now, net.sides[0]);
    leaver.finish_leave(net.now + std::chrono::seconds(5));
    while (leaver.state() != EngineState::left) net.pass(std::chrono::milliseconds(1));
    CHECK(net.rows(2).size() >= 8000);
    CHECK(net.rows(2) == net.rows(0));
  }

  TEST_CASE("a leaving node pushes faster when its time runs out, so that many peers get all names") {
    LogNet<RosterPages> net(10, 1U << 20U);
    net.on_page = [](const wire::RosterPage& page, std::size_t, std::size_t) {
      return page.role == wire::RosterPage::Role::push;
    };
    net.add_callers(0, 8000);
    Engine& leaver = *net.sides[0].engine;
    leaver.begin_leave(net.now, net.sides[0]);
    leaver.finish_leave(net.now + std::chrono::milliseconds(400));
    net.pass(std::chrono::milliseconds(500));
    CHECK(leaver.state() == EngineState::left);
    CHECK(net.rows(9).size() == 8000);
  }

  TEST_CASE("a joining node reads the roster once, as fast as the egress limit allows") {
    LogNet<RosterPages> net(3, 200'000);
    net.add_callers(0, 5000);
    net.pass(std::chrono::seconds(12));
    std::size_t pages_count = 0;
    std::size_t rows_count = 0;
    net.on_page = [&](const wire::RosterPage& page, std::size_t, std::size_t to) {
      for (const wire::RosterGroup& group : page.groups) rows_count += group.keys.size();
      return to != 3 || ++pages_count != 160;  // the last page of an answer
    };
    const Engine& joiner = *net.add().engine;
    net.settle();
    CHECK(joiner.counts().names_received.has_value());
    net.pass(std::chrono::seconds(4));
    CHECK(joiner.state() == EngineState::ready);
    CHECK(net.rows(3).size() == 5000);
    CHECK(rows_count < 6000);
  }
}

}  // namespace starling
