#include "import/kong.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "imported_rules.hpp"
#include "rules/limit_window.hpp"
#include "small_limiter.hpp"

namespace starling {
namespace {

/// A plugin at the top, with this configuration and what it is attached to.
std::string plugin(const std::string& config, const std::string& attached = "") {
  return "- {name: rate-limiting, config: {" + config + "}" + attached + "}\n";
}

std::string plugins(const std::string& list) {
  return "_format_version: \"3.0\"\nplugins:\n" + list;
}

/// The limits that apply to one descriptor, in ascending order.
std::vector<Hits> applied(const Imported& imported, const SmallDescriptor& descriptor) {
  std::vector<Hits> limits;
  const auto verdicts = SmallLimiter(imported.rules).verdicts({descriptor});
  for (const SmallVerdict& verdict : verdicts.front()) limits.push_back(verdict.limit.requests);
  std::sort(limits.begin(), limits.end());
  return limits;
}

/// Whether `--strict` fails with `more`, which follows a plugin that is carried over.
bool is_lost(const std::string& more) {
  return loses_something(import_good(ImportFrom::kong, plugins(plugin("day: 1", ", route: other") + more)));
}

/// A plugin at the top, in a service and as a resource. `keys` follow its name.
std::vector<std::string> in_each_place(const std::string& keys) {
  return {"- {name: " + keys + "}\n", "services: [{name: shop, plugins: [{name: " + keys + "}]}]\n",
          "---\n{apiVersion: v1, kind: KongClusterPlugin, metadata: {name: p, labels: {global: 'true'}}, "
          "plugin: " +
              keys + "}\n"};
}

}  // namespace

TEST_SUITE("import.kong") {
  TEST_CASE("all periods become limits of one rule") {
    const Imported imported = import_good(
        ImportFrom::kong,
        plugins(plugin("second: 1, minute: 2, hour: 3, day: 4, month: 5, year: 6, limit_by: ip")));
    REQUIRE(imported.rules.rules.size() == 1);
    const auto month = find_calendar({.period = Period::month});
    const auto year = find_calendar({.period = Period::year, .starts_on = first_of(Period::year)});
    const std::vector<Limit> expected{{1, 1},
                                      {2, 60},
                                      {3, 3600},
                                      {4, 86'400},
                                      {5, envelope_s_of(Period::month), month.value()},
                                      {6, envelope_s_of(Period::year), year.value()}};
    CHECK(imported.rules.rules[0].limits == expected);
    check_lines(notes_of(imported), {"3:33 note: with local counts"});
  }

  TEST_CASE("a request without the value of `limit_by` is counted by its address, as in Kong") {
    const Imported imported = import_good(ImportFrom::kong, plugins(plugin("minute: 5")));
    const SmallLimiter limiter(imported.rules);
    const auto known = limiter.verdicts({{{"client_ip", "192.0.2.1"}, {"consumer", "bob"}}}).front();
    const auto same = limiter.verdicts({{{"client_ip", "192.0.2.2"}, {"consumer", "bob"}}}).front();
    const auto unknown = limiter.verdicts({{{"client_ip", "192.0.2.1"}}}).front();
    REQUIRE(known.size() == 1);
    REQUIRE(unknown.size() == 1);
    CHECK(known[0].counter == same.at(0).counter);
    CHECK(known[0].counter != unknown[0].counter);
  }

  TEST_CASE("only the most narrowly attached instance applies, in all of Kong's twelve ranks") {
    const std::string c = ", consumer: bob", g = ", consumer_group: gold", r = ", route: cart",
                      s = ", service: shop";
    const std::vector<std::string> ranked{c + r + s, g + r + s, c + r, c + s, g + r, g + s,
                                          r + s,     c,         g,     r,     s,     ""};
    std::string list;
    for (std::size_t i = ranked.size(); i-- > 0;)
      list += plugin(fmt::format("minute: {}, limit_by: ip", i + 1), ranked[i]);
    const Imported imported = import_good(ImportFrom::kong, plugins(list));
    const std::string of_group = ":3 not carried over: the limit of a consumer group";
    check_lines(notes_of(imported), {"3:33 note: with local counts", "6" + of_group, "9" + of_group,
                                     "10" + of_group, "13" + of_group});
    for (unsigned bits = 0; bits < 16; ++bits) {
      SmallDescriptor descriptor{{"client_ip", "192.0.2.1"}};
      const auto has = [&](unsigned bit) { return (bits & bit) != 0; };
      descriptor.emplace_back("consumer", has(8) ? "bob" : "eve");
      descriptor.emplace_back("consumer_group", has(4) ? "gold" : "tin");
      descriptor.emplace_back("route", has(2) ? "cart" : "x");
      descriptor.emplace_back("service", has(1) ? "shop" : "y");
      Hits expected = 0;
      for (std::size_t i = ranked.size(); i-- > 0;) {
        const auto needs = [&](const std::string& part, unsigned bit) {
          return ranked[i].find(part + ":") == std::string::npos || has(bit);
        };
        if (needs("consumer", 8) && needs("consumer_group", 4) && needs("route", 2) && needs("service", 1))
          expected = i + 1;
      }
      CAPTURE(bits);
      CHECK(applied(imported, descriptor) == std::vector<Hits>{expected});
    }
  }

  TEST_CASE("the two plugins are independent: both apply") {
    const Imported imported = import_good(
        ImportFrom::kong, plugins(plugin("minute: 5, limit_by: ip") +
                                  "- {name: rate-limiting-advanced, service: shop, config: {limit: [7], "
                                  "window_size: [60], identifier: ip}}\n"));
    CHECK(applied(imported, {{"client_ip", "192.0.2.1"}, {"service", "shop"}}) == std::vector<Hits>{5, 7});
    CHECK(imported.rules.rules[1].algorithm == Algorithm::sliding_window);
  }

  TEST_CASE("every limit_by has its key") {
    const auto match_of = [](const std::string& config) {
      return import_good(ImportFrom::kong, plugins(plugin("minute: 5, " + config)))
          .rules.rules.front()
          .match.front();
    };
    CHECK(match_of("limit_by: consumer") == Matcher{"consumer", Matcher::Kind::any, ""});
    CHECK(match_of("limit_by: credential") == Matcher{"credential", Matcher::Kind::any, ""});
    CHECK(match_of("limit_by: ip") == Matcher{"client_ip", Matcher::Kind::any, ""});
    CHECK(match_of("limit_by: service") == Matcher{"service", Matcher::Kind::any, ""});
    CHECK(match_of("limit_by: header, header_name: X-Key") ==
          Matcher{"header.x-key", Matcher::Kind::any, ""});
    CHECK(match_of("limit_by: path, path: /login") == Matcher{"path", Matcher::Kind::equal, "/login"});
  }

  TEST_CASE("fractional limits are rounded up, because part of a request lets a whole one pass") {
    const Imported imported = import_good(ImportFrom::kong, plugins(plugin("minute: 0.5, limit_by: ip")));
    CHECK(imported.rules.rules[0].limits[0].requests == 1);
    check_lines(notes_of(imported),
                {"3:33 note: with local counts", "3:42 note: minute: 0.5 allows as many requests as 1"});
  }

  TEST_CASE("a file says once that each Kong had the whole limit, and only if that is so") {
    const auto notes_with = [](const std::string& policy) {
      const std::string config = "minute: 5, limit_by: ip, " + policy;
      return notes_of(import_good(ImportFrom::kong, plugins(plugin(config) + plugin(config, ", route: a"))));
    };
    check_lines(notes_with("policy: local"), {"3:33 note: with local counts"});
    check_lines(notes_with("policy: null"), {"3:33 note: with local counts"});
    check_lines(notes_with("policy: redis, sync_rate: -1"), {"3:33 note: policy, sync_rate: not needed"});
  }

  TEST_CASE("a plugin that no resource names is in learning mode") {
    const Imported imported =
        import_good(ImportFrom::kong,
                    "apiVersion: configuration.konghq.com/v1\nkind: KongPlugin\n"
                    "metadata: {name: p}\nplugin: rate-limiting\nconfig: {minute: 5, limit_by: ip}\n");
    REQUIRE(imported.rules.rules.size() == 1);
    CHECK(imported.rules.rules[0].learning == true);
    CHECK(loses_something(imported));
  }

  TEST_CASE("what cannot be carried over is reported with its place") {
    const Imported imported =
        import_good(ImportFrom::kong,
                    plugins("- {name: rate-limiting, enabled: false, config: {minute: 5}}\n"
                            "- {name: response-ratelimiting, config: {limits: {a: {minute: 1}}}}\n"
                            "- {name: rate-limiting, service: \"a*\", config: {minute: 5}}\n"
                            "- {name: rate-limiting, consumer: a, consumer_group: b, config: {minute: 5}}\n"
                            "- {name: rate-limiting, condition: a, config: {minute: 5, limit_by: ip, x: 1, "
                            "day: null, redis_host: h, error_code: 430, policy: redis}}\n"
                            "- {name: key-auth}\n"));
    check_lines(
        notes_of(imported),
        {"3:3 note: the plugin is disabled", "4:3 not carried over: the plugin \"response-ratelimiting\"",
         "5:3 not carried over: the plugin: a `*`", "5:48 note: with local counts",
         "6:3 not carried over: the plugin: attached to a consumer and",
         "7:25 not carried over: plugin: condition", "7:47 note: redis_host, policy: not needed",
         "7:73 not carried over: config: \"x\"", "7:105 not carried over: config: error_code"});
    CHECK(imported.rules.rules.size() == 1);
  }

  TEST_CASE("expressions get a note, unless none is set") {
    const auto notes_with = [](std::string_view expressions) {
      return notes_of(import_good(
          ImportFrom::kong, plugins(fmt::format("- {{name: rate-limiting, expressions: {}, config: {{day: 5, "
                                                "limit_by: ip, policy: cluster}}}}\n",
                                                expressions))));
    };
    const std::size_t usual_count = notes_with("null").size();
    CHECK(notes_with(R"({day: null, limit: [""], custom_key: ""})").size() == usual_count);
    for (const char* expressions : {"{day: principal.metadata.quota}", R"({limit: ["", a.b]})"}) {
      const auto notes = notes_with(expressions);
      REQUIRE(notes.size() == usual_count + 1);
      CHECK(notes.front().starts_with("3:25 note: plugin: expressions: they are not evaluated"));
    }
  }

  TEST_CASE("each limiting plugin or key that will not apply is a loss") {
    for (const char* keys :
         {"service-protection, config: {limit: [12], window_size: [60]}", "ace", "my-quota, config: {day: 1}",
          "basic-auth, config: {brute_force_protection: {strategy: memory}}",
          "rate-limiting, config: {day: 1}, condition: a",
          "rate-limiting, config: {day: 1}, ordering: {before: {access: [key-auth]}}",
          "rate-limiting, config: {day: 1}, protocols: [grpc]",
          "rate-limiting, config: {day: 1, limit_by: consumer-group}",
          "rate-limiting, config: {day: 1, limit_by: path, path: '${{ env \"DECK_PATH\" }}'}",
          "rate-limiting, config: {day: 1, error_message: '${{ env \"DECK_TEXT\" }}'}",
          R"(rate-limiting, config: {day: 1, error_message: "two\nlines"})",
          "rate-limiting-advanced, config: {limit: [1], window_size: [9], retry_after_jitter_max: 5}",
          "rate-limiting-advanced, config: {limit: [1], window_size: [9], throttling: {enabled: true}}"})
      for (const std::string& text : in_each_place(keys)) CHECK_MESSAGE(is_lost(text), text);
  }

  TEST_CASE("defaults, disabled plugins and entities with the name of a plugin are no loss") {
    for (const char* keys :
         {"basic-auth, config: {brute_force_protection: {strategy: 'off'}}",
          "rate-limiting, config: {day: 1, error_code: 429}, ordering: null, protocols: [http, https]",
          "rate-limiting-advanced, config: {limit: [1], window_size: [9], retry_after_jitter_max: 0, "
          "throttling: {enabled: false, interval: 5}}"})
      for (const std::string& text : in_each_place(keys)) CHECK_FALSE_MESSAGE(is_lost(text), text);
    CHECK_FALSE(is_lost("- {name: response-ratelimiting, enabled: false}\n"));
    CHECK_FALSE(is_lost("upstreams: [{name: rate-limiting}]\n"));
  }

  TEST_CASE("the advanced plugin can count by route") {
    const Imported imported = import_good(
        ImportFrom::kong,
        plugins(
            "- {name: rate-limiting-advanced, config: {limit: [7], window_size: [9], identifier: route}}\n"));
    CHECK(applied(imported, {{"route", "cart"}}) == std::vector<Hits>{7});
  }

  TEST_CASE("error_message becomes the message of each rule of the plugin, if it fits") {
    const Imported imported =
        import_good(ImportFrom::kong, plugins(plugin("day: 1, error_message: 'Zu häufig: \"a\"'")));
    REQUIRE(imported.rules.rules.size() == 2);
    for (const Rule& rule : imported.rules.rules) CHECK(rule.message == "Zu häufig: \"a\"");
    CHECK_FALSE(is_lost(plugin("day: 1, error_message: " + std::string(message_bytes_max, 'a'))));
    CHECK(is_lost(plugin("day: 1, error_message: " + std::string(message_bytes_max + 1, 'a'))));
  }

  TEST_CASE("what Kong would refuse is an error with its place") {
    check_lines(import_errors(ImportFrom::kong, "a: 1\n"), {"1:1 expected Kong's declarative"});
    check_lines(import_errors(ImportFrom::kong, "plugins: 5\n"), {"1:10 plugins: expected a list"});
    check_lines(
        import_errors(
            ImportFrom::kong,
            plugins(plugin("limit_by: ip") + plugin("minute: x") + plugin("minute: 5, limit_by: moon") +
                    plugin("minute: 5, limit_by: header") + plugin("minute: 5, limit_by: path") +
                    "- {name: rate-limiting}\n- 5\n"
                    "- {name: rate-limiting-advanced, config: {limit: [1, 2], window_size: [60]}}\n"
                    "- {name: rate-limiting-advanced, config: {limit: [1], window_size: [0]}}\n")),
        {"3:33 config: expected at least one limit", "4:42 minute: expected a number",
         "5:55 config: limit_by: expected one of", "6:33 config: expected a `header_name`",
         "7:33 config: expected a `path`", "8:3 plugin \"rate-limiting\": expected a `config`",
         "9:3 plugins: expected a map",
         "10:42 config: expected as many values in `limit` as in `window_size`",
         "11:69 config: window_size: expected at least 1 second"});
  }

  TEST_CASE("of two limits with one window the smaller one stays") {
    const Imported imported = import_good(
        ImportFrom::kong,
        plugins("- {name: rate-limiting-advanced, config: {limit: [9, 4], window_size: [60, 60]}}\n"));
    CHECK(imported.rules.rules.at(0).limits == std::vector<Limit>{{4, 60}});
  }

  TEST_CASE("limits that cannot be read or attached are told as lost, and a disabled resource is left out") {
    const std::string resource =
        "---\n{apiVersion: v1, kind: KongClusterPlugin, metadata: {name: p, labels: {global: 'true'}}, "
        "plugin: rate-limiting, ";
    CHECK(is_lost(resource + "configFrom: {secretKeyRef: {name: s}}}\n"));
    CHECK(is_lost("routes: [{plugins: [{name: rate-limiting, config: {day: 2}}]}]\n"));
    const std::string kept = plugins(plugin("day: 1", ", route: other"));
    CHECK(import_good(ImportFrom::kong, kept + resource + "disabled: true, config: {day: 2}}\n")
              .rules.rules.size() == import_good(ImportFrom::kong, kept).rules.rules.size());
  }

  TEST_CASE("`instance_name` names the rule, and a setting is lost only if it has an effect") {
    const std::string config = "minute: 1, limit_by: ip, hide_client_headers: true, a: {b: false}, c: {d: 1}";
    const Imported imported = import_good(ImportFrom::kong, plugins(plugin(config, ", instance_name: mine")));
    CHECK(imported.rules.rules.at(0).name == "mine");
    check_lines(notes_of(imported),
                {"3:33 note: with local counts", "3:33 note: hide_client_headers: not part of a rule",
                 R"(3:101 not carried over: config: "c" has no counterpart)"});
  }

  TEST_CASE("a wrong route, a wrong type of window and the values of the Helm chart are errors") {
    const auto errors = [](const std::string& text) { return import_errors(ImportFrom::kong, text); };
    const std::string advanced = "- {name: rate-limiting-advanced, config: {limit: [1], window_size: [60], ";
    check_lines(errors(plugins(plugin("minute: 1", ", route: [a]"))),
                {"3:53 plugin: route: expected a name, found a list"});
    check_lines(errors(plugins(advanced + "window_type: rolling}}")),
                {"3:87 config: window_type: expected fixed or sliding"});
    check_lines(errors("dblessConfig: {config: a}"),
                {"1:1 expected Kong's declarative configuration, found values of its Helm chart"});
  }

  TEST_CASE("more limits than a rule can have are an error") {
    const std::string nine = "[1, 2, 3, 4, 5, 6, 7, 8, 9]";
    const std::string config = fmt::format("{{identifier: ip, limit: {0}, window_size: {0}}}", nine);
    check_lines(
        import_errors(ImportFrom::kong, plugins("- {name: rate-limiting-advanced, config: " + config + "}")),
        {R"(0:0 the rule "global": expected at most 8 limits, found 9)"});
  }

  TEST_CASE("plugins that would replace each other too often are refused") {
    std::string list;
    for (int i = 0; i < 320; ++i)
      for (const std::string_view owner : {"consumer", "route"})
        list += plugin("minute: 1, limit_by: ip", fmt::format(", {}: n{}", owner, i));
    check_lines(import_errors(ImportFrom::kong, plugins(list)), {"0:0 expected at most 100000 `replaces`"});
  }
}

}  // namespace starling
