/// Tests of `by`: the keys by which a rule distinguishes callers, independent of what it matches.
#include <doctest/doctest.h>

#include "limiter_world.hpp"
#include "rules_file/config_file.hpp"

namespace starling {
namespace {

RuleSet login(std::optional<std::vector<std::string>> by) {
  Rule rule{.name = "login", .match = match({{"path", "/login*"}, {"ip", "*"}}), .limits = {{3, 60}}};
  rule.by = std::move(by);
  return rule_set({rule});
}

int passed(LimiterWorld& world, const std::string& key, const Entries& others) {
  int count = 0;
  for (int i = 0; i < 20; ++i) {
    const std::string value = "/login;" + std::to_string(i);
    Entries entries = others;
    entries.push_back({.key = key, .value = value});
    count += world.allows(entries) ? 1 : 0;
  }
  return count;
}

/// The rules of a text that has no error, and the number of its warnings.
std::pair<RuleSet, std::size_t> read(const std::string& text) {
  auto config = parse_config(text, "rules.yaml");
  REQUIRE_MESSAGE(config, (config ? "" : config.error()[0].to_string()));
  return {config->rules, config->warnings.size()};
}

TEST_SUITE("limiter.by") {
  TEST_CASE("a client gets no new limit with a new ending of the path") {
    LimiterWorld apart(login(std::nullopt)), together(login(std::vector<std::string>{"ip"}));
    CHECK(passed(apart, "path", {{"ip", "1"}}) == 20);
    CHECK(passed(together, "path", {{"ip", "1"}}) == 3);
    CHECK(passed(together, "path", {{"ip", "2"}}) == 3);
  }

  TEST_CASE("no keys are one counter for all") {
    LimiterWorld world(login(std::vector<std::string>{}));
    CHECK(passed(world, "path", {{"ip", "1"}}) == 3);
    CHECK(passed(world, "path", {{"ip", "2"}}) == 0);
  }

  TEST_CASE("a request that lacks a key is limited as well") {
    LimiterWorld world(login(std::vector<std::string>{"ip", "user"}));
    CHECK(passed(world, "path", {{"ip", "1"}}) == 3);
    CHECK(passed(world, "path", {{"ip", "1"}, {"user", "a"}}) == 3);
  }

  TEST_CASE("an entry may be counted by something else than its value") {
    LimiterWorld world(rule_set({rule("ip", {matcher("ip", "*")}, {{1, 60}})}));
    CHECK(world.allows({{"ip", "2001:db8::1", "2001:db8::/64"}}));
    CHECK_FALSE(world.allows({{"ip", "2001:db8::2", "2001:db8::/64"}}));
    CHECK(world.allows({{"ip", "2001:db8::3"}}));
  }

  TEST_CASE("an empty match is every request") {
    const auto [rules, warnings] = read("rules: [{name: all, match: {}, limits: [{requests: 1, per: 1m}]}]");
    CHECK(warnings == 0);
    LimiterWorld world(rules);
    CHECK(world.allows({{"user", "a"}}));
    CHECK_FALSE(world.allows({{"path", "/"}}));
  }

  TEST_CASE("keys that tell callers apart anyway change nothing, in any order") {
    const std::string text =
        "rules: [{name: r, match: {path: '/x*', ip: '*', host: h}, by: [path, ip], limits: [{requests: 1, "
        "per: 1m}]}]";
    CHECK_FALSE(read(text).first.rules[0].by);
    const auto [rules, warnings] = read(
        "rules: [{name: r, match: {ip: '*'}, by: [user, ip], limits: [{requests: 1, "
        "per: 1m}]}]");
    CHECK(rules.rules[0].by == std::vector<std::string>{"ip", "user"});
  }

  TEST_CASE("a prefix of a path that counts each value apart is a warning") {
    const std::string begin = "rules: [{name: r, match: {path: '/login*', ip: '*'}, ";
    const std::string end = "limits: [{requests: 1, per: 1m}]}]";
    CHECK(read(begin + end).second == 1);
    CHECK(read(begin + "by: [ip], " + end).second == 0);
  }

  TEST_CASE("what cannot be meant is an error") {
    const auto error = [](const std::string& keys) {
      const auto config =
          parse_config("rules: [{name: r, " + keys + ", limits: [{requests: 1, per: 1m}]}]", "f");
      return config ? std::string() : config.error()[0].message;
    };
    CHECK(error("match: {ip: '*'}, by: [ip, ip]") ==
          "rule: by: \"ip\" is there twice; remove one of the two");
    CHECK(error("match: {ip: '*'}, by: ip") == "rule: by: expected a list of keys, found \"ip\"");
    CHECK(error("match: {ip: '*'}, exact: true, by: [user]") ==
          "rule: by: \"user\" can never be present: the rule is `exact`, and its `match` does not have this "
          "key");
    CHECK(error("match: {}, exact: true") ==
          "rule: exact: expected a `match` with keys, found none; remove one of the two");
  }
}

}  // namespace
}  // namespace starling
