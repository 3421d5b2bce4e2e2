/// Each key that a rule may have, beyond its match and limits: how it is read, and how errors in it are
/// reported.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <vector>

#include "config_texts.hpp"

namespace starling {
namespace {

constexpr std::string_view plain =
    "rules:\n  - name: r\n    match: {p: \"*\"}\n    limits: [{requests: 5, per: 1s}]\n";

/// The plain rule with another key, whose text begins at line 5, column 5.
std::string with(std::string_view more) {
  return fmt::format("{}    {}\n", plain, more);
}

TEST_SUITE("rules_file.config_file_rule") {
  TEST_CASE("what a rule does not say has its default") {
    const Rule rule = only_rule(plain);
    CHECK_FALSE(rule.exact);
    CHECK_FALSE(rule.unlimited);
    CHECK_FALSE(rule.learning.has_value());
    CHECK(rule.overrides.empty());
    CHECK(rule.enforcing.empty());
    CHECK(rule.ignoring.empty());
    CHECK(rule.replaces.empty());
    CHECK(rule.domain.empty());
    CHECK(rule.from == "f:2");
    CHECK(warnings_of(plain).empty());
  }

  TEST_CASE("flags are true or false and nothing else") {
    CHECK(only_rule(with("exact: true")).exact);
    CHECK_FALSE(only_rule(with("exact: false")).exact);
    CHECK(only_rule(with("learning: true")).learning == true);
    CHECK(only_rule(with("learning: false")).learning == false);
    CHECK_FALSE(only_rule(with("unlimited: false")).unlimited);
    for (const char* bad : {"yes", "on", "tRUE", "1", "''", "[true]", "truee"})
      for (const char* key : {"exact", "learning", "unlimited"})
        check_errors(with(fmt::format("{}: {}", key, bad)),
                     {fmt::format("5:{}: rule: {}: expected true or false, found ",
                                  7 + std::string(key).size(), key)});
  }

  TEST_CASE("the whole file may learn") {
    CHECK_FALSE(parse_config(plain, "f")->rules.learning);
    CHECK(parse_config("learning: true\n" + std::string(plain), "f")->rules.learning);
    check_errors("learning: maybe\n", {"1:11: learning: expected true or false, found \"maybe\""});
  }

  TEST_CASE("an unlimited rule has no limits") {
    const std::string text = "rules:\n  - {name: r, match: {p: a}, exact: true, unlimited: true}\n";
    const Rule rule = only_rule(text);
    CHECK(rule.unlimited);
    CHECK(rule.limits.empty());
    CHECK(warnings_of(text).empty());
  }

  TEST_CASE("overrides say whom they are for and what holds for them") {
    const Rule rule = only_rule(with(R"(overrides:
      - match: {p: alice}
        limits: [{requests: 7, per: 1month}, {requests: 8, per: 1year}]
      - match: {tier: gold, p: "a*"}
        unlimited: true
        learning: false
      - {match: {p: bob}, learning: true})"));
    REQUIRE(rule.overrides.size() == 3);
    CHECK(rule.overrides[0].match == std::vector{Matcher{.key = "p", .text = "alice"}});
    CHECK(rule.overrides[0].limits == std::vector{Limit{7, 30 * 86'400}, Limit{8, 365 * 86'400}});
    CHECK_FALSE(rule.overrides[0].unlimited);
    CHECK_FALSE(rule.overrides[0].learning.has_value());
    REQUIRE(rule.overrides[1].match.size() == 2);
    CHECK(rule.overrides[1].match[0] == Matcher{.key = "p", .kind = Matcher::Kind::prefix, .text = "a"});
    CHECK(rule.overrides[1].match[1] == Matcher{.key = "tier", .text = "gold"});
    CHECK(rule.overrides[1].unlimited);
    CHECK(rule.overrides[1].learning == false);
    CHECK(rule.overrides[2].learning == true);
    CHECK(rule.overrides[2].limits.empty());
  }

  TEST_CASE("faulty overrides are told where they stand") {
    check_errors(with("overrides: {}"), {"5:16: rule: overrides: expected a list of overrides, found a map"});
    check_errors(with("overrides: [alice]"), {"5:17: override: expected a map, found \"alice\""});
    check_errors(with("overrides: [~]"), {"5:17: override: expected a map, found nothing"});
    check_errors(with("overrides: [{}]"),
                 {"5:17: override: expected a `match`, found none; for example `match: {principal: alice}`",
                  "5:17: override: expected `limits`, `at_once`, `head_start`, `unlimited: true` or "
                  "`learning`, found none "
                  "of them"});
    check_errors(with("overrides: [{match: {}, learning: true}]"),
                 {"5:25: override: match: expected 1 to 16 keys, found 0"});
    check_errors(with("overrides: [{match: {p: a}, limits: []}]"),
                 {"5:41: limits: expected 1 to 8 limits, found 0"});
    check_errors(with("overrides: [{match: {p: a}, limits: [{requests: 1, per: 0s}]}]"),
                 {"5:61: limit: per: expected whole seconds"});
    check_errors(
        with("overrides: [{match: {p: a}, limits: [{requests: 1, per: 1m}, {requests: 2, per: 60s}]}]"),
        {"5:66: limits: two limits with the same `per`"});
    check_errors(with("overrides: [{match: {p: a}, color: 5}]"),
                 {"5:33: override: unknown key \"color\"; expected one of: match, limits, at_once, "
                  "head_start, unlimited, learning"});
    check_errors(with("overrides: [{match: {p: a}, learning: true, learning: true}]"),
                 {"5:49: duplicate key \"learning\""});
    check_errors(with("overrides: [{match: {p: a}, learning: often}]"),
                 {"5:43: override: learning: expected true or false, found \"often\""});
    check_errors(with("overrides: [{match: {p: a}, unlimited: false}]"),
                 {"5:17: override: expected `limits`, `at_once`, `head_start`, `unlimited: true` or "
                  "`learning`, found none "
                  "of them"});
    check_errors(with("overrides: [{match: {p: a}, unlimited: true, limits: [{requests: 1, per: 1s}]}]"),
                 {"5:17: override: expected either `limits` or `unlimited: true`, found both; remove one"});
  }

  TEST_CASE("callers are named by a value or by entries") {
    const Rule rule = only_rule(with("enforcing: [alice, {p: \"b*\", tier: gold}]\n    ignoring: [\"7\"]"));
    REQUIRE(rule.enforcing.size() == 2);
    CHECK(rule.enforcing[0].principal == "alice");
    CHECK(rule.enforcing[0].match.empty());
    CHECK(rule.enforcing[1].principal.empty());
    REQUIRE(rule.enforcing[1].match.size() == 2);
    CHECK(rule.enforcing[1].match[0] == Matcher{.key = "p", .kind = Matcher::Kind::prefix, .text = "b"});
    CHECK(rule.enforcing[1].match[1] == Matcher{.key = "tier", .text = "gold"});
    REQUIRE(rule.ignoring.size() == 1);
    CHECK(rule.ignoring[0].principal == "7");
  }

  TEST_CASE("a value names a caller by the keys of `by`, whatever the rule matches") {
    const auto rule = [](std::string_view match, std::string_view more) {
      return fmt::format("rules:\n  - {{name: r, match: {}, limits: [{{requests: 1, per: 1s}}], {}}}\n",
                         match, more);
    };
    CHECK(only_rule(rule("{path: /a}", "by: [user], ignoring: [alice]")).ignoring.size() == 1);
    CHECK(only_rule(rule("{}", "by: [user], ignoring: [alice]")).ignoring.size() == 1);
    CHECK(errors_of(rule("{path: /a}", "ignoring: [alice]")).size() == 1);
    CHECK(errors_of(rule("{}", "ignoring: [alice]")).size() == 1);
    CHECK(errors_of(rule("{user: \"*\"}", "by: [], ignoring: [alice]")).size() == 1);
    CHECK(errors_of(rule("{user: b*}", "by: [user], ignoring: [alice]")).size() == 1);
  }

  TEST_CASE("a caller that looks like a network or a pattern is told") {
    check_lines(warnings_of(with("ignoring: [10.0.0.0/8, /login/8, a*b]")),
                {"5:16: rule: ignoring: expected a complete value, found \"10.0.0.0/8\"",
                 "5:38: rule: ignoring: expected a complete value, found \"a*b\""});
    CHECK(warnings_of(with("ignoring: [{p: 10.0.0.0/8}, {p: a*b}]")).empty());
  }

  TEST_CASE("faulty callers are told where they stand") {
    for (const std::string list : {"enforcing", "ignoring"}) {
      const auto column = [&](std::size_t after) {
        return fmt::format("5:{}: rule: {}: ", 7 + list.size() + after, list);
      };
      const auto text = [&](std::string_view value) { return with(fmt::format("{}: {}", list, value)); };
      check_errors(text("alice"), {column(0) + "expected a list of callers, found \"alice\""});
      check_errors(
          text("[[alice]]"),
          {column(1) + "expected a text such as alice, or a map such as {principal: alice}, found a list"});
      check_errors(text("[~]"), {column(1) + "expected a text such as alice, or a map"});
      check_errors(text("['']"), {column(1) + "expected a text of 1 to 256 bytes, found \"\""});
      check_errors(text("[{}]"), {column(1) + "expected 1 to 16 keys, found 0"});
      check_errors(text("[{p: {a}}]"),
                   {column(5) +
                    "p: expected a text, a pattern with `*`, or a network such as 10.0.0.0/8, found a map"});
      check_errors(
          text("[\"al*\"]"),
          {column(1) + "expected a complete value (write a prefix as {KEY: \"al*\"}), found \"al*\""});
      check_errors(
          text("[\"internal-service-*\"]"),
          {column(1) + "expected a complete value (write a prefix as {KEY: \"PREFIX*\"}), found \"fp~"});
      check_errors(text("[a, b, a]"), {column(7) + "\"a\" is there twice; remove one of the two"});
      check_errors(text("[{p: a, q: b}, {q: b, p: a}]"), {column(15) + "{p: a, q: b} is there twice"});
    }
  }

  TEST_CASE("`replaces` names rules") {
    const auto config = parse_config(with("replaces: [s, t]") +
                                         "  - {name: s, match: {p: a}, limits: [{requests: 1, per: 1s}]}\n"
                                         "  - {name: t, match: {p: b}, limits: [{requests: 1, per: 1s}]}\n",
                                     "f");
    REQUIRE(config);
    CHECK(config->rules.rules[0].replaces == std::vector<std::string>{"s", "t"});
    check_errors(with("replaces: s"),
                 {"5:15: rule: replaces: expected a list of names of rules, found \"s\""});
    check_errors(with("replaces: [[s]]"),
                 {"5:16: rule: replaces: expected a text of 1 to 256 bytes, found a list"});
    check_errors(with("replaces: [s, s]"),
                 {"5:16: rule: replaces: expected the name of a rule, found \"s\"",
                  "5:19: rule: replaces: \"s\" is there twice; remove one of the two"});
  }

  TEST_CASE("lists are bounded") {
    const auto list = [](std::string_view item, std::size_t count) {
      std::string text = "[";
      for (std::size_t i = 0; i < count; ++i) text += fmt::format(fmt::runtime(item), i);
      return text + "]";
    };
    constexpr std::size_t many = 50'000;
    CHECK(only_rule(with("enforcing: " + list("a{}, ", many))).enforcing.size() == many);
    const char* item = "{{match: {{p: a{}}}, learning: true}}, ";
    CHECK(only_rule(with("overrides: " + list(item, many))).overrides.size() == many);
    check_errors(with("replaces: " + list("a{}, ", rules_max + 1)),
                 {"5:15: rule: replaces: expected at most 100000 names of rules, found 100001"});
    check_errors(with("enforcing: [{p: " + std::string(1025, 'a') + "}]"),
                 {"5:21: rule: enforcing: p: expected a text of at most 1024 bytes, found "});
  }

  TEST_CASE("an empty list of values, too many combinations and a wrong retry_after_max are refused") {
    const auto error_with = [](const std::string& keys) {
      return errors_of("rules: [{name: a, limits: [{requests: 1, per: 1s}], " + keys + "}]").at(0);
    };
    std::string values = "v";
    for (int i = 0; i < 100; ++i) values += ", " + std::to_string(i);
    CHECK(error_with("match: {a: []}").find("expected 1 to 10000 values, found 0") != std::string::npos);
    CHECK(error_with("match: {}, overrides: [{match: {a: [" + values + "], b: [" + values +
                     "]}, unlimited: true}]")
              .find("at most 10000 combinations") != std::string::npos);
    CHECK(error_with("match: {}, retry_after_max: soon").find("retry_after_max: expected whole seconds") !=
          std::string::npos);
  }
}

}  // namespace
}  // namespace starling
