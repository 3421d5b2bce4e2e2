// What a node does with the rules of envoyproxy/ratelimit.
#include <doctest/doctest.h>

#include "net.hpp"

namespace starling {
namespace {

/// As read from the directory of envoyproxy/ratelimit.
RuleSet rules_of_reference() {
  RuleSet rules = one_limit(10, 3600);
  rules.is_of_reference = true;
  rules.rules[0].counted_path = rules.domain;
  add_to_counted_path(rules.rules[0].counted_path, "principal");
  return rules;
}

TEST_SUITE("engine.reference_rules") {
  TEST_CASE(
      "as in Envoy's service, the values of a shared pattern have one count, and an exception replaces "
      "nothing") {
    RuleSet rules = rules_of_reference();
    Rule& shared = rules.rules[0];
    shared.match = {Matcher::read("principal", "team-*")};
    shared.by.emplace();
    shared.overrides = {{.match = {Matcher::read("principal", "team-boss")}, .limits = {{99, 3600}}}};
    shared.replaces = {"other"};
    rules.rules.emplace_back(one_limit(50, 3600).rules[0]).name = "other";
    Net net(rules);
    net.add();
    CHECK(net.ask(net.sides[0], "team-a", 10));
    CHECK_FALSE(net.ask(net.sides[0], "team-b"));
    const auto limits_count = [&](std::string_view name) {
      const Entry entry{"principal", name};
      const Descriptor caller{.entries = std::span(&entry, 1)};
      return net.sides[0]
          .engine->decide({.descriptors = std::span(&caller, 1)}, net.now, net.wall())
          .limits.size();
    };
    CHECK(limits_count("team-b") == 1);
    CHECK(limits_count("team-boss") == 2);
  }
}

}  // namespace
}  // namespace starling
