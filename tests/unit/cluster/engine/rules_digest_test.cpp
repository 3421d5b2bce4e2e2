#include "rules/rules_digest.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <set>

#include "net.hpp"

namespace starling {
namespace {

const KeyedHash hash("starling");

/// One rule in which every field says something.
RuleSet full_rules() {
  RuleSet rules;
  rules.domain = "gateway";
  Rule rule;
  rule.name = "login";
  rule.match = {{.key = "path", .kind = Matcher::Kind::prefix, .text = "/login"},
                {.key = "user", .kind = Matcher::Kind::any, .text = ""}};
  rule.limits = {Limit{5, 1}, Limit{60, 60}};
  rule.overrides = {{.match = {{.key = "user", .kind = Matcher::Kind::equal, .text = "alice"}},
                     .limits = {Limit{9, 1}},
                     .unlimited = false,
                     .learning = std::nullopt},
                    {.match = {{.key = "user", .kind = Matcher::Kind::prefix, .text = "al"}},
                     .limits = {Limit{8, 1}},
                     .unlimited = false,
                     .learning = std::nullopt}};
  rule.enforcing = {{.principal = "eve", .match = {}}, {.principal = "mallory", .match = {}}};
  rule.ignoring = {{.principal = "batch", .match = {}}};
  rule.replaces = {"all"};
  rules.rules = {rule, RuleSet::built_in().rules[0]};
  return rules;
}

}  // namespace

TEST_SUITE("engine.rules_digest") {
  TEST_CASE("the default and `optimistic` have one digest, as they have at a peer of 0.13.0") {
    RuleSet rules = full_rules();
    rules.rules[0].admission = Admission::optimistic;
    CHECK(rules_digest(rules, hash) == rules_digest(full_rules(), hash));
  }

  TEST_CASE("whatever changes a decision changes the digest") {
    const std::vector<std::function<void(RuleSet&)>> changes{
        [](RuleSet&) {},
        [](RuleSet& rules) { rules.domain = "gateways"; },
        [](RuleSet& rules) { rules.learning = true; },
        [](RuleSet& rules) { rules.rules.pop_back(); },
        [](RuleSet& rules) { rules.rules[0].name = "logon"; },
        [](RuleSet& rules) { rules.rules[0].domain = "other"; },
        [](RuleSet& rules) { rules.rules[0].match[0].key = "Path"; },
        [](RuleSet& rules) { rules.rules[0].match[0].kind = Matcher::Kind::equal; },
        [](RuleSet& rules) { rules.rules[0].match[0].text = "/log"; },
        [](RuleSet& rules) { rules.rules[0].match.pop_back(); },
        [](RuleSet& rules) { rules.rules[0].exact = true; },
        [](RuleSet& rules) { rules.rules[0].limits[1].requests = 61; },
        [](RuleSet& rules) { rules.rules[0].limits[1].window_s = 61; },
        [](RuleSet& rules) { rules.rules[0].limits.pop_back(); },
        [](RuleSet& rules) { rules.rules[0].unlimited = true; },
        [](RuleSet& rules) { rules.rules[0].algorithm = Algorithm::sliding_window; },
        [](RuleSet& rules) { rules.rules[0].admission = Admission::guarded; },
        [](RuleSet& rules) { rules.rules[0].when_isolated = WhenIsolated::share; },
        [](RuleSet& rules) { rules.rules[0].when_full = WhenFull::deny; },
        [](RuleSet& rules) { rules.rules[0].count_denied = CountDenied::all; },
        [](RuleSet& rules) { rules.rules[0].by.emplace(); },
        [](RuleSet& rules) { rules.rules[0].by = {"ip"}; },
        [](RuleSet& rules) { rules.rules[0].learning = true; },
        [](RuleSet& rules) { rules.rules[0].overrides[0].limits[0].requests = 10; },
        [](RuleSet& rules) { rules.rules[0].overrides[0].match[0].text = "bob"; },
        [](RuleSet& rules) { rules.rules[0].overrides[0].unlimited = true; },
        [](RuleSet& rules) { rules.rules[0].overrides[0].learning = false; },
        [](RuleSet& rules) { rules.rules[0].overrides[0].learning = true; },
        [](RuleSet& rules) { std::swap(rules.rules[0].overrides[0], rules.rules[0].overrides[1]); },
        [](RuleSet& rules) { rules.rules[0].enforcing.pop_back(); },
        [](RuleSet& rules) { std::swap(rules.rules[0].enforcing, rules.rules[0].ignoring); },
        [](RuleSet& rules) { rules.rules[0].replaces[0] = "everything"; }};
    std::set<std::uint64_t> digests;
    for (const auto& change : changes) {
      RuleSet rules = full_rules();
      change(rules);
      digests.insert(rules_digest(rules, hash));
    }
    CHECK(digests.size() == changes.size());
    CHECK(digests.count(0) == 0);
  }

  TEST_CASE("what changes no decision does not change it") {
    const std::uint64_t digest = rules_digest(full_rules(), hash);
    const std::vector<std::function<void(RuleSet&)>> changes{
        [](RuleSet& rules) { std::reverse(rules.rules.begin(), rules.rules.end()); },
        [](RuleSet& rules) { std::reverse(rules.rules[0].limits.begin(), rules.rules[0].limits.end()); },
        [](RuleSet& rules) { std::swap(rules.rules[0].enforcing[0], rules.rules[0].enforcing[1]); },
        [](RuleSet& rules) { rules.rules[0].replaces.push_back("all"); },
        [](RuleSet& rules) { rules.rules[0].from = "other.yaml:7"; },
        [](RuleSet& rules) { rules.rules[0].domain = rules.domain; },
        [](RuleSet& rules) { rules.rules[0].learning = rules.learning; }};
    for (std::size_t i = 0; i < changes.size(); ++i) {
      CAPTURE(i);
      RuleSet rules = full_rules();
      changes[i](rules);
      CHECK(rules_digest(rules, hash) == digest);
    }
  }

  TEST_CASE("equal rules have one digest in all versions, or nodes would differ while they are upgraded") {
    CHECK(rules_digest(full_rules(), hash) == 11300597685846405633ULL);
  }

  TEST_CASE("peers show each other's digest, and a change of rules is seen with the next heartbeats") {
    Net net(one_limit(1000, 3600));
    for (int i = 0; i < 2; ++i) net.add();
    net.settle();
    const auto own = [&](std::size_t side) { return net.sides[side].engine->counts().rules_digest; };
    const auto peers = [&](std::size_t side) { return net.sides[side].engine->peers(net.now); };
    REQUIRE(peers(0).size() == 1);
    CHECK(own(0) != 0);
    CHECK(own(0) == own(1));
    CHECK(peers(0)[0].rules_digest == own(1));
    net.sides[1].engine->replace_rules(one_limit(1001, 3600));
    CHECK(own(0) != own(1));
    net.pass(std::chrono::seconds(1));
    CHECK(peers(0)[0].rules_digest == own(1));
    CHECK(peers(1)[0].rules_digest == own(0));
  }
}

}  // namespace starling
