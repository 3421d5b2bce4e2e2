#include <doctest/doctest.h>

#include "net.hpp"
#include "rules/sent_limit.hpp"

namespace starling {

TEST_SUITE("engine.sent_limits") {
  TEST_CASE("in a full table only a stale name gives way, on all nodes, and the longest entry fits") {
    Net net(RuleSet::built_in());
    auto& one = net.add();
    auto& other = net.add();
    net.settle();
    const auto subject = [](const std::string& name) {
      return RuntimeOverride{.rule = name, .match = {Matcher{.key = "shape", .text = "0123456789abcdef"}}};
    };
    const auto record = [&](const std::string& name, WallTime stale_before) {
      const OverrideEntry entry{.what = subject(name),
                                .definition = std::string(sent_definition_bytes_max, 'd')};
      return one.engine->record_sent_limit(entry, stale_before, net.now, net.wall(), one);
    };
    const WallTime began = net.wall();
    REQUIRE(record("stale", began));
    net.pass(std::chrono::seconds(1));
    for (std::size_t i = 1; i < sent_names_max; ++i) REQUIRE(record(std::to_string(i), began));
    net.pass(std::chrono::seconds(2));
    const std::string longest(sent_name_bytes_max, 'n');
    CHECK_FALSE(record(longest, began));
    CHECK(record(longest, began + std::chrono::milliseconds(1)));
    net.pass(std::chrono::seconds(2));
    const OverrideTable& table = other.engine->sent_limits();
    CHECK(table.digest() == one.engine->sent_limits().digest());
    CHECK(table.find(table.place(subject(longest))) != nullptr);
    CHECK(table.find(table.place(subject("stale"))) == nullptr);
    CHECK(other.engine->admin().override_table().size() == 0);
  }
}

}  // namespace starling
