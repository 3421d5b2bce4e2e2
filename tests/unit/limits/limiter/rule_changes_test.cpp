/// A reload keeps the index of a rule's runtime overrides if it can. A stale index would give a caller the
/// wrong limit in silence, so these tests compare an edited limiter with one that starts afresh.
#include <doctest/doctest.h>
#include <yaml-cpp/yaml.h>

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.hpp"
#include "limiter_world.hpp"
#include "rules/limit_window.hpp"
#include "rules_file/config_file.hpp"

namespace starling {
namespace {

using RuleKeys = std::map<std::string, std::string>;

/// Values for each key of a rule. An edit can also remove a key.
const std::map<std::string, std::vector<std::string>>& values_by_key() {
  static const std::map<std::string, std::vector<std::string>> values{
      {"name", {"a", "b", "c", "d"}},
      {"match",
       {"{user: '*'}", "{user: '*', plan: gold}", "{user: '*', plan: '*'}", "{ip: '*'}",
        "{user: '*', ip: '*'}", "{}"}},
      {"by", {"[user]", "[plan]", "[user, plan]", "[ip]", "[]"}},
      {"by_network", {"{ipv4: 24}", "{ipv4: 16}"}},
      {"ignore_case", {"[user]", "[plan]"}},
      {"exact", {"true"}},
      {"replaces", {"[pool]"}},
      {"quota_mode", {"true"}},
      {"renamed_from", {"a", "b", "c", "d"}},
      {"limits",
       {"[{requests: 5, per: 1m}]", "[{requests: 7, per: 1m}, {requests: 70, per: 1h}]",
        "[{requests: 60, per: 1m, burst: 5}]", "[{requests: 60, per: 1m, burst: 9}]",
        "[{requests: 120, per: 1m, burst: 9, delay: 1s}]", "[{requests: 9, per: month}]",
        "[{requests: 9, per: month, starts_on: 15}]", "[{requests: 9, per: month, time_zone: Asia/Tokyo}]",
        "[{tokens: 900, per: 1m}]"}},
      {"at_once", {"2", "3"}},
      {"queue", {"10s"}},
      {"expected_cost", {"2"}},
      {"lease", {"10s", "5m"}},
      {"unlimited", {"true"}},
      {"overrides",
       {"[{match: {user: ann}, limits: [{requests: 11, per: 1m}]}]",
        "[{match: {plan: gold}, unlimited: true}]",
        "[{match: {user: bob, plan: gold}, limits: [{requests: 12, per: month, starts_on: 3}]}]",
        "[{match: {user: bob}, limits: [{requests: 60, per: 1m, burst: 3}]}]"}},
      {"algorithm", {"sliding_window", "rolling_window"}},
      {"count_statuses", {"[401]"}},
      {"count_open", {"false", "true"}},
      {"shrinks_with", {"pool"}},
      {"count_denied", {"all", "none"}},
      {"retry_after_max", {"1m"}},
      {"learning", {"true", "false"}},
      {"enforcing", {"[ann]"}},
      {"ignoring", {"[bob]"}},
      {"ban", {"1h"}},
      {"message", {"Slow down"}},
      {"admission", {"strict", "guarded"}},
      {"when_full", {"deny"}},
      {"when_isolated", {"share", "deny"}},
  };
  return values;
}

template <class T>
const T& drawn_from(Random& random, const std::vector<T>& choices) {
  return choices[random.below(choices.size())];
}

std::optional<RuleSet> rules_with(const std::vector<RuleKeys>& rules) {
  std::string text = "rules:\n";
  for (const RuleKeys& keys : rules) {
    text += "  - {";
    for (const auto& [key, value] : keys) text.append(key).append(": ").append(value).append(", ");
    text += "}\n";
  }
  text += "  - {name: pool, match: {}, limits: [{requests: 900, per: 1m, burst: 900}]}\n";
  auto config = parse_config(text, "rules.yaml");
  return config ? std::optional(std::move(config->rules)) : std::nullopt;
}

RuntimeOverride draw_runtime_override(Random& random) {
  const std::string rule = drawn_from(random, values_by_key().at("name"));
  const std::vector<std::vector<Matcher>> matches{
      {Matcher::read("user", "ann")},       {Matcher::read("user", "Ann")},
      {Matcher::read("user", "b*")},        {Matcher::read("plan", "gold")},
      {Matcher::read("ip", "10.0.1.0/28")}, {Matcher::read("plan", "gold"), Matcher::read("user", "bob")},
      {Matcher::read("ip", "10.0.1.1")},    {}};
  const std::uint32_t month_s = envelope_s[static_cast<std::size_t>(Period::month)];

  RuntimeOverride drawn{
      .kind = RuntimeOverride::Kind::limits, .rule = rule, .match = drawn_from(random, matches)};
  const Hits amount = 20 + random.below(500);
  switch (random.below(9)) {
    case 0:
      return live_enforcing(rule, "ann");
    case 1:
      return live_ignoring(random.chance(0.5) ? rule : "", "bob");
    case 2:
      return live_learning(rule, random.chance(0.5));
    case 3:
      drawn.unlimited = true;
      break;
    case 4:
      drawn.at_once = amount;
      break;
    case 5:
      drawn.limits = {{.requests = amount, .window_s = month_s}};
      break;
    case 6:
      drawn.limits = {{.requests = amount, .window_s = 60, .burst = 17}};
      break;
    default:
      drawn.limits = {{.requests = amount, .window_s = 60}};
  }
  return drawn;
}

/// A limiter that lives through edits and changes of its runtime overrides.
class EditedLimiter {
 public:
  explicit EditedLimiter(std::uint64_t seed) : random_(seed), set_(*rules_with(keys_)), world_(set_) {}

  /// Returns the key that it has changed; nothing if the file would be refused.
  std::optional<std::string> edit() {
    std::vector<RuleKeys> edited = keys_;
    RuleKeys& keys = edited[random_.below(edited.size())];
    const auto& [key, values] = *std::next(
        values_by_key().begin(), static_cast<std::ptrdiff_t>(random_.below(values_by_key().size())));
    if (keys.contains(key) && random_.chance(0.6))
      keys.erase(key);
    else
      keys[key] = drawn_from(random_, values);
    if (key == "unlimited" && keys.contains(key)) keys.erase("limits");
    if (key == "limits") keys.erase("unlimited");
    if (random_.chance(0.2)) std::swap(edited.front(), edited.back());

    const std::optional<RuleSet> set = rules_with(edited);
    if (!set) return std::nullopt;
    keys_ = edited;
    set_ = *set;
    world_.replace_rules(set_);
    resolve_renamings();
    return key;
  }

  /// A new override replaces the one with its subject, or only removes it.
  void change_override() {
    const RuntimeOverride drawn = draw_runtime_override(random_);
    if (remove_with_subject_of(drawn) == 0 || random_.chance(0.5)) add(drawn);
  }

  void compare_with_fresh_limiter() {
    LimiterWorld fresh(set_, {.counters_max = 16, .components_max = 16});
    for (const auto& [id, each] : overrides_) fresh.limiter.changes().add_override(each);

    for (std::uint32_t rule = 0; rule < set_.rules.size(); ++rule)
      REQUIRE(index_of(world_, rule) == index_of(fresh, rule));
    for (std::uint32_t rule = 0; rule < set_.rules.size(); ++rule)
      REQUIRE(hidden_limits_of(world_, rule) == hidden_limits_of(fresh, rule));
    for (const char* user : {"ann", "Ann", "bob", "eve"})
      for (const char* plan : {"gold", "free"})
        for (const char* ip : {"10.0.1.1", "10.0.1.77"}) {
          const Entries entries{{"user", user}, {"plan", plan}, {"ip", ip}};
          REQUIRE(decision_of(world_, entries) == decision_of(fresh, entries));
        }
  }

 private:
  void add(const RuntimeOverride& what) { overrides_[world_.limiter.changes().add_override(what)] = what; }

  /// A renamed rule has two names, and either may be in an override.
  bool have_one_subject(const RuntimeOverride& one, const RuntimeOverride& other) const {
    const auto has_both = [&](const Rule& rule) {
      return rule.is_named(one.rule) && rule.is_named(other.rule);
    };
    return std::tie(one.kind, one.principal, one.match) ==
               std::tie(other.kind, other.principal, other.match) &&
           (one.rule == other.rule || std::ranges::any_of(set_.rules, has_both));
  }

  std::size_t remove_with_subject_of(const RuntimeOverride& what) {
    return std::erase_if(overrides_, [&](const auto& item) {
      if (!have_one_subject(item.second, what)) return false;
      world_.limiter.changes().remove_override(item.first);
      return true;
    });
  }

  /// As the engine does after a reload, this keeps one of two overrides that now have the same subject.
  void resolve_renamings() {
    for (const auto& item : std::map(overrides_)) {
      const auto is_rival = [&](const auto& other) { return have_one_subject(other.second, item.second); };
      if (std::ranges::count_if(overrides_, is_rival) < 2) continue;
      remove_with_subject_of(item.second);
      add(item.second);
    }
  }

  static std::tuple<bool, bool, bool, std::vector<Limit>> index_of(LimiterWorld& world, std::uint32_t rule) {
    const RuleIndex& index = world.limiter.index();
    const OverrideSummary none;
    const OverrideSummary& summary = index.summary(rule) == nullptr ? none : *index.summary(rule);
    return {index.mixes_limits(index.tag(rule)), summary.empty(), summary.has_other_keys(), summary.meters()};
  }

  /// For each limit of a runtime override, whether `top` knows that a caller's name may not show it.
  std::vector<bool> hidden_limits_of(LimiterWorld& world, std::uint32_t rule) const {
    const OverrideSummary* summary = world.limiter.index().summary(rule);
    std::vector<bool> hidden;
    for (const auto& [id, each] : overrides_)
      for (const Limit& limit : each.limits)
        hidden.push_back(summary != nullptr && summary->has_hidden_limit(limit.window_s, limit.requests));
    return hidden;
  }

  using Judged = std::tuple<std::string, LimitSource, bool, Hits, Hits, std::uint32_t, std::uint64_t, bool,
                            bool, CounterId>;
  static std::vector<Judged> decision_of(LimiterWorld& world, const Entries& entries) {
    const Descriptor descriptor{.entries = entries};
    world.around.wall = world.wall;
    const CountedDecision decision =
        world.limiter.look({.descriptors = std::span(&descriptor, 1)}, world.around, world.counters);

    std::vector<Judged> all;
    for (std::size_t i = 0; i < decision.limits.size(); ++i) {
      const LimitStatus& each = decision.limits[i];
      all.emplace_back(each.rule, each.source, each.unlimited, each.limit, each.rate, each.window_s,
                       each.reset_ms, each.allowed, each.enforced,
                       each.unlimited ? CounterId{} : decision.counters[i]);
    }
    return all;
  }

  Random random_;
  std::vector<RuleKeys> keys_{
      {{"name", "a"}, {"match", "{user: '*'}"}, {"limits", "[{requests: 5, per: 1m}]"}},
      {{"name", "b"}, {"match", "{ip: '*'}"}, {"limits", "[{requests: 5, per: 1m}]"}, {"at_once", "2"}}};
  RuleSet set_;
  LimiterWorld world_;
  std::map<std::uint32_t, RuntimeOverride> overrides_;  // by id
};

TEST_SUITE("limiter.rule_changes") {
  TEST_CASE("after any edit, runtime overrides apply as on a node that starts with the edited rules") {
    std::set<std::string> edited_keys;
    std::size_t edits_count = 0;
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
      CAPTURE(seed);
      EditedLimiter limiter(seed);
      for (int count = 0; count < 15; ++count) limiter.change_override();

      for (int step = 0; step < 50; ++step) {
        limiter.change_override();
        const std::optional<std::string> key = limiter.edit();
        if (!key) continue;
        CAPTURE(*key);
        limiter.compare_with_fresh_limiter();
        edited_keys.insert(*key);
        ++edits_count;
      }
    }
    CHECK(edits_count > 3000);

    // A new key of a rule needs values in `values_by_key` that a rules file accepts.
    const YAML::Node schema = YAML::LoadFile(STARLING_RULES_SCHEMA);
    REQUIRE(schema["definitions"]["rule"]["properties"].size() > 0);
    for (const auto& property : schema["definitions"]["rule"]["properties"])
      CHECK_MESSAGE(edited_keys.contains(property.first.Scalar()), property.first.Scalar());
  }
}

}  // namespace
}  // namespace starling
