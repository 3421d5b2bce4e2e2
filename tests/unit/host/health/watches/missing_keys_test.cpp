/// Keys that rules ask for and nothing tells.
#include "health/watches/missing_keys.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace starling {
namespace {

Rule named_rule(std::string name, std::vector<std::string> keys, std::string domain = {}) {
  Rule rule{.name = std::move(name), .domain = std::move(domain), .limits = {{.requests = 1}}};
  for (std::string& key : keys) rule.match.push_back({.key = std::move(key), .kind = Matcher::Kind::any});
  return rule;
}

AttributeMap attributes(std::string_view text) {
  return AttributeMap::parse(text).value();
}

void bring(MissingKeys& keys, std::string_view key) {
  const Entry entry{.key = key, .value = "x"};
  const Descriptor descriptor{.entries = std::span(&entry, 1)};
  keys.on_request({.descriptors = std::span(&descriptor, 1)});
}

TEST_SUITE("health.missing_keys") {
  const RuleSet rules{
      .domain = "gateway",
      .rules = {named_rule("each", {"client_ip"}), named_rule("login", {"client_ip", "path"}),
                named_rule("gold", {"plan"}, "gateway"), named_rule("silver", {"plan", "path"}),
                named_rule("envoy", {"remote_address"}, "envoy")}};

  TEST_CASE("what the map lacks is told with the rules that ask for it") {
    MissingKeys keys;
    keys.on_rules(rules, attributes("client_ip"));
    CHECK(text_of(keys.keys()) == "path (rule login and 1 more), plan (rule gold and 1 more)");
    keys.on_rules(rules, attributes("client_ip,path=@path,plan=X-Plan"));
    CHECK(keys.keys().empty());
  }

  TEST_CASE("a key that only tells callers apart is asked for as well") {
    RuleSet set{.rules = {named_rule("each", {"path"})}};
    set.rules[0].by = {"path", "user"};
    MissingKeys keys;
    keys.on_rules(set, attributes("path=@path"));
    CHECK(text_of(keys.keys()) == "user (rule each)");
  }

  TEST_CASE("without a map the gateway tells all, and nothing is said") {
    MissingKeys keys;
    keys.on_rules(rules, {});
    CHECK(keys.keys().empty());
  }

  TEST_CASE("the first request that brings a key settles it, for later rules too") {
    MissingKeys keys;
    keys.on_rules(rules, attributes("client_ip"));
    for (int i = 0; i < 3; ++i) bring(keys, "client_ip");
    CHECK(keys.requests() == 3);
    bring(keys, "plan");
    CHECK(text_of(keys.keys()) == "path (rule login and 1 more)");
    keys.on_rules(rules, attributes("client_ip"));
    CHECK(text_of(keys.keys()) == "path (rule login and 1 more)");
    CHECK(keys.requests() == 0);
    bring(keys, "path");
    CHECK(keys.keys().empty());
  }

  TEST_CASE("of many keys a few are looked for") {
    RuleSet many;
    for (int i = 0; i < 100; ++i) many.rules.push_back(named_rule("r", {"key" + std::to_string(i)}));
    MissingKeys keys;
    keys.on_rules(many, attributes("client_ip"));
    CHECK(keys.keys().size() == MissingKeys::keys_max);
  }
}

}  // namespace
}  // namespace starling
