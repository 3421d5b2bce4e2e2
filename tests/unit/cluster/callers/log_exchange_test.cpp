#include "callers/log_exchange.hpp"

#include <doctest/doctest.h>

#include <set>
#include <type_traits>

#include "../engine/net.hpp"

namespace starling {
namespace {

RuleSet monthly_limit() {
  RuleSet rules = RuleSet::built_in();
  rules.rules[0].limits = {Limit{1000, envelope_s_of(Period::month), find_calendar({}).value()}};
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

  explicit LogNet(std::size_t nodes_count)
      : Net(std::is_same_v<Pages, RosterPages> ? monthly_limit() : one_limit(1000, 3600)) {
    for (std::size_t i = 0; i < nodes_count; ++i) {
      EngineOptions options = options_for(OriginId{i + 1});
      options.secret_keys.add("principal");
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
    sides[node].engine->save_anew();
    sides[node].engine->save(1'000'000, [&](std::span<const std::byte> bytes) {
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
    LogNet<Pages> net(3);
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
}

}  // namespace starling
