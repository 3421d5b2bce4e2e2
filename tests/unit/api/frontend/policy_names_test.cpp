#include "frontend/policy_names.hpp"

#include <doctest/doctest.h>
#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <vector>

using namespace starling;

namespace {

std::vector<std::string> names_of(const std::vector<LimitStatus>& limits) {
  PolicyNames names;
  names.assign(limits);
  std::vector<std::string> all;
  for (const LimitStatus& limit : limits) all.emplace_back(names.of(limit));
  return all;
}

LimitStatus policy(std::string_view rule, std::uint32_t window_s = 60) {
  return {.rule = rule, .window_s = window_s};
}

using Names = std::vector<std::string>;

}  // namespace

TEST_SUITE("frontend.policy_names") {
  TEST_CASE("a limit has the name of its rule, with the window only if the rule has several limits") {
    CHECK(names_of({policy("login")}) == Names{"login"});
    CHECK(names_of({policy("login"), policy("all")}) == Names{"login", "all"});
    CHECK(names_of({policy("login", 1), policy("all"), policy("login", 60)}) ==
          Names{"login-1s", "all", "login-60s"});
  }

  TEST_CASE("what is still not unique is numbered") {
    CHECK(names_of({policy("a"), policy("a"), policy("a", 1), policy("a")}) ==
          Names{"a-60s", "a-60s-2", "a-1s", "a-60s-3"});
    CHECK(names_of({policy("a", 1), policy("a-1s"), policy("a", 2)}) == Names{"a-1s", "a-1s-2", "a-2s"});
  }

  TEST_CASE("a limit without a rule has a name too") {
    CHECK(names_of({policy("")}) == Names{"request"});
    CHECK(names_of({policy("request"), policy("")}) == Names{"request", "request-2"});
  }

  TEST_CASE("an unlimited rule takes no name") {
    std::vector<LimitStatus> limits{policy("a"), policy("a")};
    limits[0].unlimited = true;
    CHECK(names_of(limits) == Names{"", "a"});
  }

  TEST_CASE("bytes beyond printable ASCII are percent-encoded, long names are cut") {
    CHECK(names_of({policy("caf\xC3\xA9 \"1\"\n")}) == Names{"caf%C3%A9 \"1\"%0A"});
    CHECK(names_of({policy("\xC3\xA9"), policy("%C3%A9")}) == Names{"%C3%A9", "%C3%A9-2"});
    const std::string long_name(100, 'n');
    CHECK(names_of({policy(long_name)}) == Names{std::string(64, 'n')});
    CHECK(names_of({policy(long_name + "1"), policy(long_name + "2")}) ==
          Names{std::string(64, 'n'), std::string(64, 'n') + "-2"});
    CHECK(names_of({policy(std::string(63, 'n') + "\xFF")}) == Names{std::string(63, 'n')});
  }

  TEST_CASE("names are unique and printable for random rule names") {
    std::mt19937_64 random(3);
    for (int round = 0; round < 3'000; ++round) {
      std::vector<std::string> rules(random() % 4 + 1);
      for (std::string& rule : rules)
        for (std::size_t left = random() % 4; left > 0; --left) rule += "a-1s2%\xFF\n"[random() % 8];
      std::vector<LimitStatus> limits(random() % limits_per_request_max + 1);
      for (LimitStatus& each : limits)
        each = policy(rules[random() % rules.size()], static_cast<std::uint32_t>(random() % 3 + 1));
      const Names names = names_of(limits);
      REQUIRE(std::set<std::string>(names.begin(), names.end()).size() == names.size());
      for (const std::string& name : names) {
        REQUIRE(!name.empty());
        REQUIRE(std::all_of(name.begin(), name.end(), [](char c) { return c >= ' ' && c <= '~'; }));
      }
    }
  }
}
