#include "chaos/visitor_rules.hpp"

#include <fmt/format.h>

namespace starling::sim {
namespace {

Rule rule_numbered(std::size_t number) {
  Rule rule;
  rule.name = fmt::format("visited-{}", number);
  rule.match = {Matcher{.key = rule.name, .kind = Matcher::Kind::any, .text = ""}};
  return rule;
}

void draw_bucket(Random& random, Rule& rule) {
  rule.limits = {{.requests = pick<Hits>(random, {1, 2, 5}),
                  .window_s = pick(random, {1U, 2U, 10U}),
                  .burst = pick<Hits>(random, {1, 5, 20})}};
}

void draw_window(Random& random, Rule& rule) {
  rule.limits = {
      {.requests = pick<Hits>(random, {1, 5, 20, 60}), .window_s = pick(random, {3U, 10U, 60U, 3600U})}};
  if (random.chance(0.3)) rule.algorithm = Algorithm::sliding_window;
}

}  // namespace

Rule draw_visitor_rule(Random& random, std::size_t number) {
  Rule rule = rule_numbered(number);

  // Each rule has at least one of the three options that the other rules of a run lack.
  const bool is_bucket = random.chance(0.4);
  const bool bans = random.chance(0.45);
  if ((!is_bucket && !bans) || random.chance(0.6)) rule.admission = Admission::strict;
  if (random.chance(0.45)) rule.when_isolated = WhenIsolated::deny;
  if (random.chance(0.3)) rule.when_full = WhenFull::deny;

  if (is_bucket) {
    draw_bucket(random, rule);
    if (!bans && rule.admission != Admission::strict && random.chance(0.3))
      rule.limits.front().delay_ms = 1000;
  } else {
    draw_window(random, rule);
  }
  if (!bans) return rule;

  rule.ban_s = {pick(random, {4U, 6U}), 60};
  if (random.chance(0.5)) return rule;

  // Calls that never end must expire before the nodes have to be quiet.
  rule.count_statuses = {401};
  rule.lease_s = pick(random, {3U, 8U});
  return rule;
}

Rule draw_confirmed_rule(Random& random, std::size_t number) {
  Rule rule = rule_numbered(number);
  if (random.chance(0.2)) rule.when_isolated = WhenIsolated::deny;
  if (random.chance(0.3)) rule.when_full = WhenFull::deny;
  if (random.chance(0.25))
    draw_bucket(random, rule);
  else
    draw_window(random, rule);
  return rule;
}

void drop_confirmation(Rule& rule) {
  if (rule.admission == Admission::confirmed) rule.admission = Admission::optimistic;
}

Hits size_of(const Rule& rule) {
  const Limit& limit = rule.limits.front();
  return limit.burst > 0 ? limit.burst : limit.requests;
}

Duration honest_interval_of(const Rule& rule) {
  if (!rule.count_statuses.empty()) return std::chrono::milliseconds(300);
  const Limit& limit = rule.limits.front();
  return 2 * Duration(std::chrono::seconds(limit.window_s)) / static_cast<int>(limit.requests);
}

std::string text_of(const Rule& rule) {
  const Limit& limit = rule.limits.front();
  return fmt::format("{}: {} per {} s, burst {}, delay {} ms, {}, {}, when isolated {}, ban {} s, {}",
                     rule.name, limit.requests, limit.window_s, limit.burst, limit.delay_ms,
                     name(rule.algorithm), name(rule.admission), name(rule.when_isolated),
                     rule.ban_s.empty() ? 0 : rule.ban_s.front(),
                     rule.count_statuses.empty() ? "all statuses" : "only failures");
}

}  // namespace starling::sim
