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
    net.small().replace_rules(one_limit(1000, 7));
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
}

}  // namespace
}  // namespace starling
