/// Requests that no rule applies to: why, how many, and what is told of them.
#include "health/watches/unmatched_requests.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

namespace starling {
namespace {

using std::chrono::minutes;
using Sentences = std::vector<std::string>;

constexpr Instant start{std::chrono::hours(5)};

Rule rule(std::vector<std::string> keys, std::string domain = {}) {
  Rule rule{.domain = std::move(domain), .limits = {{.requests = 1}}};
  for (std::string& key : keys) rule.match.push_back({.key = std::move(key), .kind = Matcher::Kind::any});
  return rule;
}

/// Requests that a node with these rules let pass, for no rule applied.
struct World {
  explicit World(std::vector<Rule> rules) { reload(std::move(rules)); }

  void reload(std::vector<Rule> rules) {
    requests.on_rules(std::make_shared<RuleSet>(RuleSet{.domain = "gateway", .rules = std::move(rules)}));
  }
  void ask(const std::vector<std::vector<std::string>>& descriptors, std::string_view domain = {}) {
    std::vector<std::vector<Entry>> entries;
    for (const auto& keys : descriptors) {
      entries.emplace_back();
      for (const std::string& key : keys) entries.back().push_back({.key = key, .value = "secret"});
    }
    std::vector<Descriptor> all;
    all.reserve(entries.size());
    for (const auto& each : entries) all.push_back({.entries = each});
    requests.on_request({.domain = domain, .descriptors = all}, now);
  }
  UnmatchedView view(UnmatchedReason reason) const {
    return requests.views(now)[static_cast<std::size_t>(reason)];
  }

  UnmatchedRequests requests;
  Instant now = start;
};

TEST_SUITE("health.unmatched_requests") {
  TEST_CASE("a request that lacks a key of every rule is told with both lists of keys") {
    World world({rule({"client_ip", "path"}), rule({"user"}), rule({"user"}), rule({"tenant"}, "other")});
    world.ask({{"principal", "path"}});
    world.ask({{"principal", "path"}});
    const UnmatchedView view = world.view(UnmatchedReason::keys);
    CHECK(view.recent == 2);
    CHECK(view.domain == "gateway");
    CHECK(view.brought == "principal + path");
    CHECK(view.asked == Sentences{"client_ip + path", "user"});
    CHECK_FALSE(view.has_others);
    CHECK(world.requests.totals() == UnmatchedTotals{0, 2, 0});
    CHECK(world.requests.mistakes() == 2);
  }

  TEST_CASE("the keys of one rule in two descriptors fit nothing") {
    World world({rule({"client_ip", "path"})});
    world.ask({{"client_ip"}, {"path"}});
    CHECK(world.view(UnmatchedReason::keys).brought == "client_ip, path");
    world.ask({{"path"}, {"client_ip", "path", "more"}});
    CHECK(world.view(UnmatchedReason::values).recent == 1);
  }

  TEST_CASE("other values than those of the rules are no mistake") {
    World world({rule({"path"})});
    world.ask({{"path", "user"}});
    CHECK(world.requests.totals() == UnmatchedTotals{0, 0, 1});
    CHECK(world.requests.mistakes() == 0);
  }

  TEST_CASE("an exact rule takes no further key") {
    Rule exact = rule({"path"});
    exact.exact = true;
    World world({exact});
    world.ask({{"path", "user"}});
    CHECK(world.view(UnmatchedReason::keys).asked == Sentences{"path and no other"});
    world.ask({{"path"}});
    CHECK(world.view(UnmatchedReason::values).recent == 1);
  }

  TEST_CASE("a domain without rules is told with those that have some") {
    World world({rule({"user"}), rule({"user"}, "edge")});
    world.ask({{"user"}}, "gatway");
    const UnmatchedView view = world.view(UnmatchedReason::domain);
    CHECK(view.domain == "gatway");
    CHECK(view.asked == Sentences{"gateway", "edge"});
    world.ask({{"other"}}, "edge");
    CHECK(world.view(UnmatchedReason::keys).domain == "edge");
  }

  TEST_CASE("no rules at all, and requests without a key") {
    World world({});
    world.ask({});
    world.ask({{}});
    const UnmatchedView view = world.view(UnmatchedReason::domain);
    CHECK(view.recent == 2);
    CHECK(view.brought.empty());
    CHECK(view.asked.empty());
  }

  TEST_CASE("a rule for everything fits any keys, but no request without a descriptor") {
    World world({rule({})});
    world.ask({});
    CHECK(world.view(UnmatchedReason::keys).asked == Sentences{"any keys"});
    CHECK(world.view(UnmatchedReason::keys).brought.empty());
  }

  TEST_CASE("keys that clients invent are cut, printable, and do not push out the usual ones") {
    World world({rule({"user"})});
    for (int i = 0; i < 3; ++i) world.ask({{"principal"}});
    for (int i = 0; i < 1000; ++i) world.ask({{"\x1b[2J" + std::to_string(i) + std::string(500, 'x')}});
    UnmatchedView view = world.view(UnmatchedReason::keys);
    CHECK(view.recent == 1003);
    CHECK(view.brought == "principal");
    CHECK(view.has_others);
    for (int i = 0; i < 9; ++i) world.ask({std::vector<std::string>(40, "\x1b[2J" + std::string(500, 'x'))});
    view = world.view(UnmatchedReason::keys);
    CHECK(view.brought.starts_with("\\u001b[2Jxxx"));
    CHECK(view.brought.ends_with("... + ..."));
    CHECK(view.brought.size() < 1000);
    world.ask({{"user"}}, std::string(100'000, 'd'));
    CHECK(world.view(UnmatchedReason::domain).domain.size() < 100);
  }

  TEST_CASE("a reload forgets what was wrong, and so do ten minutes; totals stay") {
    World world({rule({"user"})});
    world.ask({{"principal"}});
    world.reload({rule({"principal"})});
    CHECK(world.view(UnmatchedReason::keys).recent == 0);
    world.ask({{"user"}});
    CHECK(world.view(UnmatchedReason::keys).recent == 1);
    CHECK(world.view(UnmatchedReason::keys).asked == Sentences{"principal"});
    world.now += minutes(11);
    CHECK(world.view(UnmatchedReason::keys).recent == 0);
    CHECK(world.requests.mistakes() == 2);
  }

  TEST_CASE("with more combinations of keys than are kept no request is said to lack one") {
    std::vector<Rule> rules;
    for (std::size_t i = 0; i <= RuleKeys::combinations_max; ++i)
      rules.push_back(rule({"key" + std::to_string(i)}));
    World world(rules);
    world.ask({{"other"}});
    CHECK(world.requests.mistakes() == 0);
    rules.pop_back();
    world.reload(rules);
    world.ask({{"other"}});
    CHECK(world.requests.mistakes() == 1);
  }
}

}  // namespace
}  // namespace starling
