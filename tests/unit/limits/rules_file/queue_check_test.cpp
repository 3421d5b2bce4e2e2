#include <doctest/doctest.h>

#include <array>

#include "config_texts.hpp"

namespace starling {
namespace {

std::string queue_beside(const std::string& match, const std::string& other) {
  return fmt::format(
      "rules: [{{name: gpu, match: {{{}}}, at_once: 9, queue: 30s}},"
      " {{name: flood, limits: [{{requests: 9, per: 1s}}], ban: 1h, {}}}]",
      match, other);
}

TEST_SUITE("rules_file.queue_check") {
  TEST_CASE("a queue is strict unless its rule says otherwise") {
    CHECK(only_rule("rules: [{name: a, match: {}, at_once: 9, queue: 5m}]").admission == Admission::strict);
    CHECK(
        only_rule("rules: [{name: a, match: {}, at_once: 9, queue: 1s, admission: optimistic}]").admission ==
        Admission::optimistic);
  }

  TEST_CASE("a queue that cannot work gets one error with the way out") {
    for (const auto& [keys, remedy] : std::vector<std::array<std::string, 2>>{
             {"limits: [{requests: 9, per: 1s}], queue: 30s", "add `at_once`"},
             {"at_once: 9, queue: 30s, quota_mode: true", "a rule for each"},
             {"at_once: 9, overrides: [{match: {user: a}, head_start: 1m}]", "add `queue`"},
             {"at_once: 9, queue: 30s, overrides: [{match: {user: a}, head_start: 301s}]", "from 0s to 5m"},
             {"at_once: 9, queue: 30s, overrides: [{match: {user: a}, head_start: [1m]}]", "from 0s to 5m"},
             {"at_once: 9, queue: 301s", "from 1s to 5m"},
             {"at_once: 9, queue: 500ms", "whole seconds"},
             {"at_once: 9, queue: 30s, limits: [{requests: 9, per: 1s}], ban: 1h", "another `domain`"}}) {
      const std::string rules = "rules: [{name: a, match: {user: '*'}, " + keys + "}]";
      const auto errors = errors_of(rules);
      REQUIRE_MESSAGE(errors.size() == 1, rules);
      CHECK_MESSAGE(errors[0].find(remedy) != std::string::npos, errors[0]);
    }
  }

  TEST_CASE("a ban that can match the same check is refused, with the names of both rules") {
    for (const auto& [match, other] : std::vector<std::array<std::string, 2>>{
             {"", "match: {user: '*'}"},
             {"model: large", "match: {user: '*', path: /login}"},
             {"path: '/v1/*'", "match: {user: '*', path: [/login, /v1/chat]}"},
             {"path: /V1/Chat", "match: {user: '*', path: '/v1/*'}, ignore_case: [path]"}}) {
      const std::string rules = queue_beside(match, other);
      const auto errors = errors_of(rules);
      REQUIRE_MESSAGE(errors.size() == 1, rules);
      CHECK_MESSAGE(
          errors[0].find(R"(`queue` of "gpu" does not work with `ban` of "flood")") != std::string::npos,
          errors[0]);
    }
  }

  TEST_CASE("two queues get a warning if a check can need both, and neither lies within the other") {
    const auto warnings_of = [](const std::string& one, const std::string& other) {
      const auto config = parse_config(
          fmt::format(
              "rules: [{{name: a, at_once: 9, queue: 30s, {}}}, {{name: b, at_once: 5, queue: 30s, {}}}]",
              one, other),
          "f");
      REQUIRE(config);
      return config->warnings;
    };
    for (const auto& [one, other] : std::vector<std::array<std::string, 2>>{
             {"match: {model: large}", "match: {user: '*'}"},
             {"match: {model: '*'}", "match: {user: '*'}"},
             {"match: {model: '*'}", "match: {model: '*', user: '*'}, by: [user]"}}) {
      const auto warnings = warnings_of(one, other);
      REQUIRE_MESSAGE(warnings.size() == 1, other);
      CHECK(warnings[0].to_string().contains(R"(`queue` of "b" crosses `queue` of "a")"));
    }
    for (const auto& [one, other] : std::vector<std::array<std::string, 2>>{
             {"match: {}", "match: {user: '*'}"},
             {"match: {model: large}", "match: {model: large, user: '*'}"},
             {"match: {model: '*', user: '*'}", "match: {model: '*'}"},
             {"match: {model: large}", "match: {model: small, user: '*'}"}})
      CHECK_MESSAGE(warnings_of(one, other).empty(), other);
  }

  TEST_CASE("a ban for failures, other values, other paths or another domain is fine") {
    for (const auto& [match, other] : std::vector<std::array<std::string, 2>>{
             {"", "match: {user: '*'}, count_statuses: [401]"},
             {"model: large", "match: {user: '*', model: small}"},
             {"path: '/v1/*'", "match: {user: '*', path: [/login, '/admin/*']}"},
             {"path: '/v1/*'", "match: {user: '*', path: /Login}, ignore_case: [path]"}}) {
      const std::string rules = queue_beside(match, other);
      CHECK_MESSAGE(errors_of(rules).empty(), rules);
    }

    CHECK(errors_of("domain: a\nrules: [{name: gpu, match: {}, at_once: 9, queue: 30s}]\n---\n"
                    "domain: b\nrules: [{name: flood, match: {user: '*'}, limits: [{requests: 9, per: 1s}], "
                    "ban: 1h}]")
              .empty());
  }
}

}  // namespace
}  // namespace starling
