#include "health/watches/rule_watch.hpp"

#include <doctest/doctest.h>

#include "../../../cluster/engine/net.hpp"
#include "health/watches/rate_history.hpp"

namespace starling {
namespace {

using namespace std::chrono_literals;

struct WatchedSite : Net {
  Engine& engine = *add().engine;
  RuleWatch watch;

  WatchedSite(Hits limit, std::uint32_t window_s) : Net(one_limit(limit, window_s)) {
    deploy(limit, window_s);
  }

  void deploy(Hits limit, std::uint32_t window_s) {
    engine.replace_rules(one_limit(limit, window_s));
    watch.on_rules(engine.rules(), now);
    harm();
  }
  void send(int callers_count, int each_count) {
    for (int i = 0; i < callers_count * each_count; ++i) {
      const std::string name = std::to_string(i % callers_count);
      const Entry entry{"principal", name};
      const Descriptor caller{.entries = std::span(&entry, 1)};
      const Request request{.descriptors = std::span(&caller, 1)};
      watch.on_decision(request, engine.decide(request, now, wall()));
    }
  }
  RuleEffect::Harm harm() {
    const auto effects = watch.look(engine.rules(), engine.admin(), now, wall());
    return effects.empty() ? RuleEffect::Harm::none : effects.front().harm;
  }
};

TEST_SUITE("health.rule_watch") {
  TEST_CASE("harm is measured in callers, and ends five minutes after the last denial") {
    WatchedSite site(2, 3600);
    site.send(3000, 1);
    site.send(300, 100);
    CHECK(site.harm() == RuleEffect::Harm::none);
    site.send(2400, 3);
    for (int minute = 0; minute < 5; ++minute, site.now += 1min)
      CHECK(site.harm() == RuleEffect::Harm::denies_many);
    CHECK(site.harm() == RuleEffect::Harm::none);
  }

  TEST_CASE("spent quotas are harm only if a change has made them many more") {
    WatchedSite site(10, 30 * 86'400);
    const auto harm_under = [&](Hits limit) {
      site.deploy(limit, 30 * 86'400);
      site.send(100, 1);
      site.send(60, 20);
      return site.harm();
    };
    CHECK(harm_under(10) == RuleEffect::Harm::none);
    CHECK(harm_under(11) == RuleEffect::Harm::none);
    CHECK(harm_under(1) == RuleEffect::Harm::denials_jumped);
    CHECK(harm_under(2) == RuleEffect::Harm::denials_jumped);
    CHECK(harm_under(10) == RuleEffect::Harm::none);
  }

  TEST_CASE("the edit that undoes the typo of a rollout is not blamed for the quotas that stay spent") {
    WatchedSite site(1, 30 * 86'400);
    site.send(100, 3);
    site.deploy(10, 30 * 86'400);
    site.send(100, 1);
    site.send(60, 20);
    CHECK(site.harm() == RuleEffect::Harm::none);
  }

  TEST_CASE("spent quotas are noted at their first denials") {
    WatchedSite site(10, 86'400);
    site.send(50, 11);
    CHECK(site.watch.look(site.engine.rules(), site.engine.admin(), site.now, site.wall()).at(0).is_spent);
  }

  TEST_CASE("a limit that is lowered against one caller is no harm") {
    WatchedSite site(1000, 3600);
    site.deploy(5, 3600);
    site.send(1, 1000);
    CHECK(site.harm() == RuleEffect::Harm::none);
  }

  TEST_CASE("a spent limit of the whole site is harm, if another rule tells its callers apart") {
    WatchedSite site(1000, 86'400);
    RuleSet rules = site.engine.rules();
    Rule shared = rules.rules.front();
    shared.name = "site";
    shared.match.clear();
    shared.limits.front().requests = 50;
    rules.rules.push_back(shared);
    site.engine.replace_rules(rules);
    site.watch.on_rules(site.engine.rules(), site.now);
    site.send(1, 100);
    CHECK(site.harm() == RuleEffect::Harm::none);
    site.send(30, 1);
    CHECK(site.harm() == RuleEffect::Harm::denies_many);
  }

  TEST_CASE("the history has one hour after a day") {
    RateHistory history;
    for (std::int64_t second = 0; second <= 86'400; ++second)
      history.offer({.uptime_ms = 1000 * second}, false);
    CHECK(history.points().size() == RateHistory::points_max);
    CHECK(history.points().front().uptime_ms == 23 * 3'600'000);
  }
}

}  // namespace
}  // namespace starling
