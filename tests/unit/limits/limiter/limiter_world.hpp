/// A test fixture: a limiter with its counters, and short ways to write rules and requests.
#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "limiter/limiter.hpp"

namespace starling {

inline Matcher matcher(std::string key, std::string text) {
  const bool star = text.ends_with('*');
  if (star) text.pop_back();
  const auto kind = !star ? Matcher::Kind::equal : text.empty() ? Matcher::Kind::any : Matcher::Kind::prefix;
  return Matcher{.key = std::move(key), .kind = kind, .text = std::move(text)};
}

inline Rule rule(std::string name, std::vector<Matcher> match, std::vector<Limit> limits) {
  return Rule{.name = std::move(name), .match = std::move(match), .limits = std::move(limits)};
}

/// `{{"path", "/login"}, {"principal", "*"}}`, as in a rules file.
inline std::vector<Matcher> match(std::map<std::string, std::string> entries) {
  std::vector<Matcher> matchers;
  for (const auto& [key, text] : entries) matchers.push_back(matcher(key, text));
  return matchers;
}

inline RuntimeOverride runtime_limits(std::string rule, std::map<std::string, std::string> entries,
                                      std::vector<Limit> limits) {
  return RuntimeOverride{.kind = RuntimeOverride::Kind::limits,
                         .rule = std::move(rule),
                         .match = match(std::move(entries)),
                         .limits = std::move(limits)};
}
/// With an empty rule: for all rules.
inline RuntimeOverride live_learning(std::string rule, bool learning) {
  return RuntimeOverride{
      .kind = RuntimeOverride::Kind::learning, .rule = std::move(rule), .learning = learning};
}
inline RuntimeOverride live_enforcing(std::string rule, std::string principal,
                                      std::map<std::string, std::string> entries = {}) {
  return RuntimeOverride{.kind = RuntimeOverride::Kind::enforcing,
                         .rule = std::move(rule),
                         .principal = std::move(principal),
                         .match = match(std::move(entries))};
}
inline RuntimeOverride live_ignoring(std::string rule, std::string principal,
                                     std::map<std::string, std::string> entries = {}) {
  RuntimeOverride live = live_enforcing(std::move(rule), std::move(principal), std::move(entries));
  live.kind = RuntimeOverride::Kind::ignoring;
  return live;
}

inline RuleSet rule_set(std::vector<Rule> rules) {
  return RuleSet{.domain = "test", .rules = std::move(rules)};
}

/// Each principal, `requests` per 10 s.
inline RuleSet per_principal(Hits requests) {
  return rule_set({rule("per-principal", {matcher("principal", "*")}, {{requests, 10}})});
}

using Entries = std::vector<Entry>;
inline const Entries alice{{"principal", "alice"}};
inline const Entries bob{{"principal", "bob"}};

struct LimiterWorld {
  explicit LimiterWorld(RuleSet rules,
                        CounterTable::Options options = {.counters_max = 1000, .components_max = 10'000})
      : limiter(std::move(rules), KeyedHash("test"), options.counters_max), counters(options) {}

  CountedDecision decide(const std::vector<Entries>& descriptors, Hits hits = 1,
                         std::string_view domain = "") {
    views.clear();
    for (const Entries& entries : descriptors) views.push_back(Descriptor{entries});
    return decide_views(hits, domain);
  }
  /// Decides on what a test has put into `views`.
  CountedDecision decide_views(Hits hits = 1, std::string_view domain = "") {
    around.wall = wall;
    last = limiter.decide(Request{.domain = domain, .descriptors = views, .hits = hits}, around, counters);
    return last;
  }
  CountedDecision decide(const Entries& entries, Hits hits = 1, std::string_view domain = "") {
    return decide(std::vector<Entries>{entries}, hits, domain);
  }
  /// The one status of a request that leads to one limit.
  LimitStatus status(const Entries& entries, Hits hits = 1) {
    const Decision decision = decide(entries, hits);
    return decision.limits.size() == 1 ? decision.limits[0] : LimitStatus{.rule = "not one limit"};
  }
  bool allows(const Entries& entries, Hits hits = 1) { return decide(entries, hits).allowed; }

  void replace_rules(RuleSet rules) {
    limiter.changes().replace_rules(IndexedRules(std::move(rules), limiter.hash()));
  }
  /// Replaces all runtime overrides. Their ids are their positions.
  void set_overrides(const std::vector<RuntimeOverride>& overrides) {
    while (overrides_count > 0) limiter.changes().remove_override(--overrides_count);
    for (const RuntimeOverride& each : overrides) overrides_count = limiter.changes().add_override(each) + 1;
  }
  std::uint32_t overrides_count = 0;

  /// Adds hits of peers to the counter of limit `index` of the last decision.
  void join_into(std::size_t index, OriginIndex origin, Hits hits) {
    (void)counters.join(origin, last.counters[index], hits, Version{}, wall);
    limiter.reports().on_joined(origin, last.counters[index].key, hits);
  }

  Limiter limiter;
  CounterTable counters;
  WallTime wall{std::chrono::milliseconds(1'000'003'000)};  // 3 s into a window of 10 s
  ClusterState around;                                      // a node alone, unless a test says otherwise
  std::vector<Descriptor> views;
  CountedDecision last;  ///< valid until the next one
};

}  // namespace starling
