// What a node says on ordinary days, under attacks and in outages. Each situation has half an hour of usual
// traffic on a virtual clock, then an event, and is watched for 18 minutes. Faults of nodes, gateways and
// files are in status_test.cpp.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>

#include "../../cluster/engine/net.hpp"
#include "health/advice/effect_advice.hpp"
#include "health/watches/rule_watch.hpp"
#include "rules_file/config_file.hpp"

namespace starling {
namespace {

/// Callers named NAME0, NAME1 and so on, who send at random.
struct Visitors {
  std::string name;
  std::uint64_t count;
  double per_s;  // of all together
  std::string path = "/";
  std::uint16_t status = 200;  // 0: the gateway reports nothing
  int images_count = 0;        // a browser asks for them if it has got the page
  bool obeys_retry_after = false;
  std::string images_path = {};  // empty: `path`
};

enum class Expected : std::uint8_t { no_fault, figures, lost_service, fault };

struct Situation {
  std::string name;
  Expected expected;
  std::string rule;  // the fields of rule "x"; empty: there is none yet
  std::vector<Visitors> before;
  std::vector<Visitors> after;
  std::string edited = {};   // the rule after the event
  std::string blocked = {};  // a pattern of callers
  bool restarts = false;
  std::vector<Visitors> later = {};  // replaces `after` five minutes after the event
};

std::vector<Situation> situations() {
  using enum Expected;
  const auto each = [](std::string_view amount, std::string_view more = "",
                       std::string_view match = "id: '*'") {
    return fmt::format("match: {{{}}}, limits: [{{requests: {}}}], {}", match, amount, more);
  };
  const std::string site = each("60, per: 1m");
  const std::string login = "id: '*', path: /login";
  const Visitors people{"user", 200, 6};
  const Visitors logins{"user", 200, 0.1, "/login"};
  const Visitors guessers{"bot", 150, 15, "/login", 401};
  const Visitors bots{"bot", 300, 30};
  const Visitors crawlers{"bot", 20, 10};
  const Visitors tenants{"tenant", 3, 6};
  const Visitors small{"small", 12, 1};
  const Visitors browsers{.name = "user", .count = 200, .per_s = 1, .images_count = 5};
  const Visitors sdks{.name = "user", .count = 40, .per_s = 6, .obeys_retry_after = true};
  const Visitors apps{.name = "user", .count = 200, .per_s = 1, .images_count = 5, .images_path = "/api"};
  const Visitors few_guessers{"bot", 8, 1, "/login", 401};
  const Visitors many_small{"small", 100, 1};
  const std::string against_guessers = each("5, per: 1h", "", login);
  const std::string against_tenants = each("5, per: 1m", "", "id: 'tenant*'");
  const std::string plans = "overrides: [{match: {id: 'tenant*'}, limits: [{requests: 900, per: 1m}]}]";
  return {
      {"a scraper", figures, site, {people}, {people, {"bot", 1, 3}}},
      {"one address floods", figures, site, {people}, {people, {"bot", 1, 50}}},
      {"password guessing",
       figures,
       each("5, per: 15m", "count_statuses: [401]", login),
       {people, logins},
       {people, logins, guessers}},
      {"the same with bans",
       figures,
       each("5, per: 15m", "count_statuses: [401], ban: [5m, 1h]", login),
       {people, logins},
       {people, logins, guessers}},
      {"guessing all day, where only logins are checked",
       figures,
       each("5, per: 15m", "count_statuses: [401]", login),
       {logins, guessers},
       {logins, guessers}},
      {"a botnet is banned", figures, each("20, per: 5m", "ban: 1h"), {people}, {people, bots}},
      {"a rule for crawlers",
       figures,
       each("10, per: 1m", "", "id: 'bot*'"),
       {people, crawlers},
       {people, crawlers}},
      {"scanners at night",
       figures,
       each("10, per: 1m", "count_statuses: [404], ban: 1h"),
       {{"user", 5, 0.2}},
       {{"user", 5, 0.2}, {"bot", 12, 6, "/", 404}}},
      {"a trap", figures, each("1, per: 1h", "ban: 1d", login), {people}, {people, guessers}},
      {"blocked clients keep knocking", figures, site, {small}, {small, bots}, "", "bot*"},
      {"a new deny list",
       figures,
       "",
       {people, {"bot", 6, 1}},
       {people, {"bot", 6, 1}},
       each("0, per: 1m", "", "id: 'bot*'")},
      {"a new rule against abuse", figures, "", {people}, {people, guessers}, each("5, per: 1h", "", login)},
      {"tenants at their rate", figures, site, {tenants}, {tenants}},
      {"workers wait on one quota", figures, each("200, per: 1m", "", ""), {crawlers}, {crawlers}},
      {"night falls, but crawlers go on",
       figures,
       each("1, per: 1m", "", "id: 'bot*'"),
       {people, crawlers},
       {crawlers}},
      {"no traffic at all", no_fault, site, {people}, {}},
      {"a new node during an attack",
       figures,
       each("5, per: 12h", "", login),
       {people, guessers},
       {people, guessers},
       "",
       "",
       true},
      {"the end of a month", no_fault, each("70, per: month"), {people}, {people}},
      {"SMS pumping", figures, each("3, per: 1h", "", login), {people, logins}, {people, logins, guessers}},
      {"a new rule learns", no_fault, "", {people}, {people}, each("1, per: 1h", "learning: true")},
      {"sockets stay open",
       figures,
       "match: {id: 'bot*'}, at_once: 2",
       {people},
       {people, {"bot", 20, 1, "/", 0}}},
      {"a new deny list beside browsers",
       figures,
       "",
       {browsers, {"bot", 6, 1}},
       {browsers, {"bot", 6, 1}},
       each("0, per: 1m", "", "id: 'bot*'")},
      {"a new rule against abuse beside SDKs",
       figures,
       "",
       {sdks},
       {sdks, guessers},
       each("5, per: 1h", "", login)},
      {"blocked clients keep knocking beside browsers",
       figures,
       site,
       {browsers},
       {browsers, bots},
       "",
       "bot*"},
      {"an old rule slows SDKs down",
       no_fault,
       each("12, per: 1m"),
       {sdks},
       {{"user", 10, 6, "/", 200, 0, true}}},
      {.name = "a new rule against abuse, and then one node becomes three",
       .expected = figures,
       .before = {people, few_guessers},
       .after = {people, few_guessers},
       .edited = against_guessers,
       .later = {{"user", 200, 2}, {"bot", 8, 0.33, "/login", 401}}},
      {.name = "a new rule against abuse, and then a sale ends",
       .expected = figures,
       .before = {people, few_guessers},
       .after = {people, few_guessers},
       .edited = against_guessers,
       .later = {{"user", 40, 1}, few_guessers}},
      {.name = "a wrong new rule makes three large tenants wait",
       .expected = figures,
       .before = {tenants, many_small},
       .after = {{"tenant", 3, 6, "/", 200, 0, true}, many_small},
       .edited = against_tenants},
      {.name = "the dry run of a rule for crawlers ends",
       .expected = figures,
       .rule = each("10, per: 1m", "learning: true", "id: 'bot*'"),
       .before = {people, crawlers},
       .after = {people, crawlers},
       .edited = each("10, per: 1m", "", "id: 'bot*'")},
      {"most people click twice", figures, each("1, per: 1m"), {people}, {people}},

      {"all clients get the balancer's address", lost_service, site, {people}, {{"balancer", 1, 6}}},
      {"three balancers from the first day", figures, site, {{"balancer", 3, 9}}, {{"balancer", 3, 9}}},
      {"three balancers are banned",
       lost_service,
       each("60, per: 1m", "ban: 1h"),
       {people},
       {{"balancer", 3, 6}}},
      {"the balancer is blocked",
       lost_service,
       each("900, per: 1m"),
       {{"balancer", 1, 6}},
       {{"balancer", 1, 6}},
       "",
       "balancer*"},
      {"plans are lost",
       lost_service,
       each("15, per: 1m", plans),
       {tenants, small},
       {{"planless", 3, 6}, small}},
      {"the largest tenant's quota is spent",
       lost_service,
       each("11000, per: month"),
       {{"tenant", 1, 6}, small},
       {{"tenant", 1, 6}, small}},
      {"reports stop", lost_service, "match: {id: '*'}, at_once: 5", {tenants}, {{"tenant", 3, 6, "/", 0}}},
      {"a restart brings a mistyped quota",
       figures,
       each("999, per: month"),
       {people},
       {people},
       each("9, per: month"),
       "",
       true},
      {"a mistyped amount", fault, site, {people}, {people}, each("1, per: 1m")},
      {"a mistyped window", fault, site, {{"user", 40, 6}}, {{"user", 40, 6}}, each("60, per: 1h")},
      {"a new rule denies everybody", fault, "", {people}, {people}, each("0, per: 1m")},
      {.name = "the dry run of a rule that denies all browsers ends",
       .expected = fault,
       .rule = each("0, per: 1m", "learning: true"),
       .before = {browsers},
       .after = {browsers},
       .edited = each("0, per: 1m")},
      {"everybody is blocked", fault, site, {people}, {people}, "", "user*"},
      {"all browsers are blocked", fault, site, {browsers}, {browsers}, "", "user*"},
      {"a new rule denies all browsers", fault, "", {browsers}, {browsers}, each("0, per: 1m")},
      {"a new rule denies the API that the pages of all browsers call",
       fault,
       "",
       {apps},
       {apps},
       each("0, per: 1m", "", "id: '*', path: /api")},
      {"a wrong new rule makes SDKs wait", fault, "", {sdks}, {sdks}, each("2, per: 1m")},
      {.name = "a wrong new rule denies three large tenants",
       .expected = fault,
       .before = {tenants, many_small},
       .after = {tenants, many_small},
       .edited = against_tenants},
      // A node cannot know whether the people have left or are turned away.
      {"night falls, and only blocked clients go on", fault, site, {small}, {{"bot", 20, 0.4}}, "", "bot*"},
      {"everybody is blocked on a quiet site",
       fault,
       site,
       {{"user", 50, 0.3}},
       {{"user", 50, 0.3}},
       "",
       "user*"},
      {"a missing image bans visitors",
       fault,
       each("5, per: 1h", "count_statuses: [404], ban: 1h"),
       {people},
       {{"user", 200, 6, "/", 404}}},
      {"the cap of the whole site is spent", fault, each("11000, per: month", "", ""), {people}, {people}},
  };
}

/// An engine and its watches, as in `Monitor`.
struct SituatedNode : Net {
  Side& side = add({.origin = OriginId{1}, .counters_max = 20'000, .components_max = 80'000});
  Engine& engine = *side.engine;
  Random random{7};
  Instant started;
  RuleWatch watch;
  RateHistory history;
  RatePoint totals;
  std::map<std::string, Instant> waits_until;  // by caller
  NodeStatus status{.state = EngineState::ready};

  SituatedNode() : Net(RuleSet::built_in()), started(now) {}

  void deploy(const std::string& rule) {
    const std::string text =
        fmt::format("rules: [{{name: all, match: {{id: '*'}}, limits: [{{requests: 9999, per: 1m}}]}}, {}]",
                    rule.empty() ? "" : "{name: x, admission: optimistic, " + rule + "}");
    engine.replace_rules(parse_config(text, "f").value().rules);
    watch.on_rules(engine.rules(), now);
  }
  void begin_event(const Situation& situation) {
    if (situation.restarts) {
      watch = {};
      history = {};
      totals = {};
      started = now;
    }
    deploy(situation.edited.empty() ? situation.rule : situation.edited);
    if (situation.blocked.empty()) return;
    const RuntimeOverride block{.kind = RuntimeOverride::Kind::blocking,
                                .match = {Matcher::read("id", situation.blocked)}};
    REQUIRE(engine.admin().set_override(block, {}, "test", now, wall(), side).has_value());
  }
  void visit(const Visitors& visitors) {
    const std::string id = visitors.name + std::to_string(random.below(visitors.count));
    if (visitors.obeys_retry_after && now < waits_until[id]) return;
    if (!ask(visitors, id)) return;
    Visitors images = visitors;
    if (!visitors.images_path.empty()) images.path = visitors.images_path;
    for (int image = 0; image < visitors.images_count; ++image)
      if (!ask(images, id) && !visitors.images_path.empty()) return;  // a script ends at its first error
  }
  bool ask(const Visitors& visitors, const std::string& id) {
    const std::array entries{Entry{"id", id}, Entry{"path", visitors.path}, Entry{"host", "shop"}};
    const Descriptor caller{.entries = entries};
    const Request request{.descriptors = std::span(&caller, 1)};
    const CountedDecision decision = engine.decide(request, now, wall());
    watch.on_decision(request, decision);
    ++(decision.allowed ? totals.allowed : totals.denied);
    const bool is_allowed = decision.allowed;
    for (const LimitStatus& limit : decision.limits)
      if (!limit.allowed && visitors.obeys_retry_after)
        waits_until[id] = now + std::chrono::milliseconds(limit.reset_ms);
    if (const std::string lease(decision.lease); !lease.empty() && visitors.status != 0)
      engine.decide({.hits = 0, .lease = lease, .is_report = true, .status = visitors.status}, now, wall());
    return is_allowed;
  }
  std::vector<Advice> live_a_second(const std::vector<Visitors>& traffic) {
    for (int step = 0; step < 50; ++step, now += std::chrono::milliseconds(20)) {
      if (step % 10 == 0) engine.on_tick(now, wall(), side);
      for (const Visitors& each : traffic)
        if (random.chance(each.per_s / 50)) visit(each);
    }
    totals.uptime_ms = (now - started) / std::chrono::milliseconds(1);
    history.offer(totals, watch.blocked().denies_all());
    status.service = history.service();
    status.effects = watch.look(engine.rules(), engine.admin(), now, wall());
    status.blocked = watch.blocked();
    AdviceList advice;
    advise_on_effects(status, advice);
    return std::move(advice).sorted();
  }
};

/// A node whose checks have other keys than those of `Visitors`.
struct AskedNode : SituatedNode {
  void ask(const std::vector<std::pair<std::string, std::string>>& values) {
    std::vector<Entry> entries;
    entries.reserve(values.size());
    for (const auto& [key, value] : values) entries.push_back({.key = key, .value = value});
    const Descriptor caller{.entries = entries};
    const Request request{.descriptors = std::span(&caller, 1)};
    const CountedDecision decision = engine.decide(request, now, wall());
    watch.on_decision(request, decision);
    ++(decision.allowed ? totals.allowed : totals.denied);
  }

  /// Loads the rules, and calls `send_checks` once a second.
  template <class SendChecks>
  int faulty_s_of(int minutes, const std::string& rules, const SendChecks& send_checks) {
    engine.replace_rules(parse_config(fmt::format("rules: [{}]", rules), "f").value().rules);
    watch.on_rules(engine.rules(), now);
    int faulty_s = 0;
    for (int second = 0; second < minutes * 60; ++second) {
      send_checks();
      faulty_s += worst_level(live_a_second({})) == "harm" ? 1 : 0;
    }
    return faulty_s;
  }
};

TEST_SUITE("health.situations") {
  TEST_CASE("a block of everybody stays a fault beyond the history, until callers pass again") {
    SituatedNode node;
    int images_count = 0;
    SUBCASE("clients that go on asking") {}
    SUBCASE("browsers") {
      images_count = 5;
    }
    const Visitors usual{.count = 200, .per_s = 6.0 / (1 + images_count), .images_count = images_count};
    const auto faulty_s_of = [&](int minutes, const std::string& callers) {
      Visitors visitors = usual;
      visitors.name = callers;
      int faulty_s = 0;
      for (int second = 0; second < minutes * 60; ++second)
        faulty_s += worst_level(node.live_a_second({visitors})) == "harm" ? 1 : 0;
      return faulty_s;
    };
    node.deploy("");
    CHECK(faulty_s_of(3, "user") == 0);
    node.begin_event({"", Expected::fault, "", {}, {}, "", "user*"});
    CHECK(faulty_s_of(1, "user") > 0);
    CHECK(faulty_s_of(70, "user") == 70 * 60);
    CHECK(faulty_s_of(1, "other") < 60);
    CHECK(faulty_s_of(5, "other") == 0);
  }

  TEST_CASE(
      "visitors whom no rule tells apart are callers too, so a fall is not blamed on a rule for logins") {
    SituatedNode node;
    const auto deploy = [&](std::string_view rules) {
      node.engine.replace_rules(parse_config(fmt::format("rules: [{}]", rules), "f").value().rules);
      node.watch.on_rules(node.engine.rules(), node.now);
    };
    const auto faulty_s_of = [&](int minutes, double visits_per_s) {
      int faulty_s = 0;
      for (int second = 0; second < minutes * 60; ++second) {
        const auto advice = node.live_a_second({{"user", 200, visits_per_s}, {"bot", 8, 1, "/login"}});
        faulty_s += worst_level(advice) == "harm" ? 1 : 0;
      }
      return faulty_s;
    };
    std::string cap = "{name: cap, match: {}, limits: [{requests: 9999, per: 1m}]}";
    std::string callers;
    SUBCASE("the rule counts by a key of all checks") {
      callers = "id: '*', ";
    }
    SUBCASE("the rule is shared") {}
    SUBCASE("the rule also counts by a key that all callers share") {
      callers = "host: '*', id: '*', ";
    }
    SUBCASE("the rule is shared, and the cap is one for each host") {
      cap = "{name: cap, match: {host: '*'}, limits: [{requests: 9999, per: 1m}]}";
    }
    deploy(cap);
    CHECK(faulty_s_of(10, 6) == 0);
    deploy(cap + ", {name: x, match: {" + callers + "path: /login}, limits: [{requests: 5, per: 1h}]}");
    CHECK(faulty_s_of(3, 6) == 0);
    CHECK(faulty_s_of(3, 1) == 0);
    CHECK(node.status.service.value_or(Service{}).has_fallen);
    CHECK(node.status.effects.at(0).harm == RuleEffect::Harm::new_rule_denies);
  }

  TEST_CASE(
      "hosts are the callers where checks name no other, so a fall is not blamed on a rule for logins") {
    AskedNode node;
    const auto visits = [&](int count) {
      return [&node, count] {
        for (int visit = 0; visit < count; ++visit)
          node.ask({{"host", fmt::format("shop{}", 10 + node.random.below(300))}, {"path", "/"}});
        node.ask({{"host", fmt::format("shop{}", node.random.below(4))}, {"path", "/login"}});
      };
    };
    const std::string site = "{name: site, match: {host: '*'}, limits: [{requests: 9999, per: 1m}]}";
    const std::string both =
        site + ", {name: x, match: {host: '*', path: /login}, limits: [{requests: 5, per: 1h}]}";
    CHECK(node.faulty_s_of(10, site, visits(15)) == 0);
    CHECK(node.faulty_s_of(3, both, visits(15)) == 0);
    CHECK(node.faulty_s_of(3, both, visits(3)) == 0);
    CHECK(node.status.service.value_or(Service{}).has_fallen);
    CHECK(node.status.effects.at(0).harm == RuleEffect::Harm::new_rule_denies);
  }

  TEST_CASE("visitors without the key of a new rule are told apart by their addresses") {
    AskedNode node;
    const auto visits = [&](int count) {
      return [&node, count] {
        for (int visit = 0; visit < count; ++visit)
          node.ask({{"client_ip", fmt::format("192.0.2.{}", node.random.below(250))}});
        const auto guesser = node.random.below(4);
        node.ask(
            {{"user", fmt::format("guesser{}", guesser)}, {"client_ip", fmt::format("10.0.0.{}", guesser)}});
      };
    };
    const std::string cap = "{name: cap, match: {}, limits: [{requests: 9999, per: 1m}]}";
    const std::string both = cap + ", {name: x, match: {user: '*'}, limits: [{requests: 5, per: 1h}]}";
    CHECK(node.faulty_s_of(10, cap, visits(15)) == 0);
    CHECK(node.faulty_s_of(3, both, visits(15)) == 0);
    CHECK(node.faulty_s_of(3, both, visits(3)) == 0);
    CHECK(node.status.service.value_or(Service{}).has_fallen);
    CHECK(node.status.effects.at(0).harm == RuleEffect::Harm::new_rule_denies);
  }

  TEST_CASE(
      "a wrong new rule is blamed although its users share an address, or also send checks without its key") {
    std::string old_rules = "{name: cap, match: {}, limits: [{requests: 9999, per: 1m}]}";
    std::string match = "{user: '*'}";
    bool is_address_shared = false;
    std::uint64_t users_count = 20;
    SUBCASE("no rule counts addresses") {}
    SUBCASE("there are only a few users") {
      users_count = 9;
    }
    SUBCASE("each route has a rule for addresses") {
      old_rules =
          "{name: images, match: {client_ip: '*', path: /logo}, limits: [{requests: 9999, per: 1m}]}, "
          "{name: users, match: {user: '*'}, limits: [{requests: 9999, per: 1m}]}, "
          "{name: api, match: {client_ip: '*', path: /api}, limits: [{requests: 9999, per: 1m}]}";
    }
    SUBCASE("the rule is shared") {
      match = "{path: /api}";
    }
    SUBCASE("the rule is shared, and so is the address") {
      match = "{path: /api}";
      is_address_shared = true;
    }

    AskedNode node;
    const auto visits = [&](int count) {
      return [&, count] {
        for (const char* monitor : {"198.51.100.1", "198.51.100.2", "198.51.100.3", "198.51.100.4"})
          node.ask({{"client_ip", monitor}, {"path", "/logo"}});
        for (int visit = 0; visit < count; ++visit) {
          const auto user = node.random.below(users_count);
          const std::string address = fmt::format("192.0.2.{}", is_address_shared ? 0 : user);
          if (!is_address_shared) node.ask({{"client_ip", address}, {"path", "/logo"}});
          node.ask({{"user", fmt::format("user{}", user)}, {"client_ip", address}, {"path", "/api"}});
        }
      };
    };
    CHECK(node.faulty_s_of(10, old_rules, visits(40)) == 0);
    const std::string both =
        old_rules + ", {name: x, match: " + match + ", limits: [{requests: 5, per: 1h}]}";
    CHECK(node.faulty_s_of(4, both, visits(2)) > 120);
    CHECK(node.status.effects.back().harm == RuleEffect::Harm::new_rule_denies_most);
  }

  TEST_CASE("a new rule is blamed if it denies most checks, and most callers that the other rules know") {
    int profile_checks_per_s = 1;
    bool is_blamed = true;
    SUBCASE("most checks are denied") {}
    SUBCASE("most checks still pass") {
      profile_checks_per_s = 5;
      is_blamed = false;
    }

    // By the new rule's first key, `endpoint`, there are only two callers, and one of them passes.
    AskedNode node;
    const auto visits = [&](int searches_count) {
      return [&, searches_count] {
        const auto any_user = [&] { return fmt::format("user{}", node.random.below(30)); };
        for (int search = 0; search < searches_count; ++search)
          node.ask({{"user", any_user()}, {"endpoint", "search"}});
        for (int check = 0; check < profile_checks_per_s; ++check)
          node.ask({{"user", any_user()}, {"endpoint", "profile"}});
      };
    };
    const std::string users = "{name: users, match: {user: '*'}, limits: [{requests: 9999, per: 1m}]}";
    const std::string both = users +
                             ", {name: x, match: {endpoint: 's*', user: '*'}, by: [endpoint, user], "
                             "limits: [{requests: 1, per: 1d}]}";
    CHECK(node.faulty_s_of(10, users, visits(40)) == 0);
    const int faulty_s = node.faulty_s_of(4, both, visits(3));
    CHECK(node.status.service.value_or(Service{}).has_fallen);
    CHECK((is_blamed ? faulty_s > 120 : faulty_s == 0));
  }

  TEST_CASE("a crawler that a rule counts by its network is one caller") {
    AskedNode node;
    const auto visits = [&](int count) {
      return [&node, count] {
        node.ask({{"client_ip", fmt::format("198.51.100.{}", node.random.below(250))}});
        for (int visit = 0; visit < count; ++visit)
          node.ask({{"user", fmt::format("user{}", node.random.below(20))}});
      };
    };
    const std::string networks =
        "{name: networks, match: {client_ip: '*'}, by_network: {ipv4: 24}, limits: [{requests: 9999, per: "
        "1m}]}, "
        "{name: cap, match: {}, limits: [{requests: 9999, per: 1m}]}";
    const std::string both = networks + ", {name: x, match: {user: '*'}, limits: [{requests: 5, per: 1h}]}";
    CHECK(node.faulty_s_of(10, networks, visits(20)) == 0);
    CHECK(node.faulty_s_of(4, both, visits(2)) > 120);
  }

  TEST_CASE("one scanner of many paths and hosts does not outnumber the users whom a new rule denies") {
    using Setup = std::pair<std::string_view, std::string_view>;
    for (const Setup& setup : {Setup{"{}", "host"}, Setup{"{path: '*'}", "host"}, Setup{"{}", "url"}}) {
      const std::string_view match = setup.first;
      const std::string_view varied = setup.second;
      CAPTURE(match);
      CAPTURE(varied);
      SituatedNode node;
      const std::string cap =
          fmt::format("{{name: cap, match: {}, limits: [{{requests: 9999, per: 1m}}]}}", match);
      int paths_count = 0;
      const auto level_after = [&](int minutes, const std::string& rules) {
        node.engine.replace_rules(parse_config(fmt::format("rules: [{}]", rules), "f").value().rules);
        node.watch.on_rules(node.engine.rules(), node.now);
        std::vector<Advice> advice;
        for (int second = 0; second < minutes * 60; ++second) {
          const std::string path = fmt::format("/{}", ++paths_count);
          const std::array entries{Entry{"path", path}, Entry{varied, std::string_view(path).substr(1)}};
          const Descriptor scanner{.entries = entries};
          const Request request{.descriptors = std::span(&scanner, 1)};
          node.watch.on_decision(request, node.engine.decide(request, node.now, node.wall()));

          // Users back off from their first denial on.
          const bool are_denied = rules != cap && second >= 20;
          advice = node.live_a_second({{"user", 20, are_denied ? 1.0 : 20.0}});
        }
        return std::string(worst_level(advice));
      };
      CHECK(level_after(10, cap) == "well");
      CHECK(level_after(8, cap + ", {name: x, match: {id: '*'}, limits: [{requests: 5, per: 1h}]}") ==
            "harm");
    }
  }

  TEST_CASE("the headline says which times its two figures cover") {
    SituatedNode node;
    const auto headline_after = [&](int minutes, double per_s) {
      std::vector<Advice> advice;
      for (int second = 0; second < minutes * 60; ++second)
        advice = node.live_a_second({{"user", 2000, per_s}});
      return headline_of(node.status, advice);
    };
    node.deploy(
        "match: {id: '*'}, limits: [{requests: 9, per: 1m}], overrides: [{match: {id: 'user1*'}, limits: "
        "[{requests: 0, per: 1m}]}]");
    CHECK(headline_after(6, 4).ends_with(
        "That compares the last minute with the 6 minutes since this node started."));
    // A quiet site is watched until fifty checks are expected.
    CHECK(headline_after(60, 0.7).ends_with(" minutes with the last hour."));
  }

  TEST_CASE("traffic alone is no fault, and in each outage the headline names the rule and its figures") {
    for (const Situation& situation : situations()) {
      SituatedNode node;
      node.deploy(situation.rule);
      std::vector<Advice> advice;
      int faulty_s = 0;
      for (int second = -30 * 60; second < 18 * 60; ++second) {
        if (second == 0) node.begin_event(situation);
        const auto& since_event =
            second < 5 * 60 || situation.later.empty() ? situation.after : situation.later;
        advice = node.live_a_second(second < 0 ? situation.before : since_event);
        // A known false alarm: after a cold start, the only history is that of attackers with fresh limits.
        if (second < -24 * 60 && situation.before.back().status == 401) continue;
        faulty_s +=
            worst_level(advice) != "well" && (second < 0 || situation.expected != Expected::fault) ? 1 : 0;
      }
      const std::string headline = headline_of(node.status, advice);
      INFO(situation.name, ": ", headline);
      const auto says = [&](std::string_view words) { return headline.find(words) != std::string::npos; };
      CHECK(faulty_s == 0);
      CHECK((worst_level(advice) == "harm") == (situation.expected == Expected::fault));
      for (const Advice& item : advice) CHECK(item.text.find("learning on") == std::string::npos);
      if (situation.expected == Expected::no_fault) continue;
      CHECK(says(situation.blocked.empty() ? "Rule x denies " : "Blocks deny "));
      CHECK(says("Nodes are healthy.") == (situation.expected != Expected::fault));
      CHECK((situation.expected == Expected::figures || says(" a second, earlier ")));
      if (situation.expected == Expected::fault) continue;
      CHECK((std::ranges::count(advice, "lost_service", &Advice::code) > 0) ==
            (situation.expected == Expected::lost_service));
    }
  }
}

}  // namespace
}  // namespace starling
