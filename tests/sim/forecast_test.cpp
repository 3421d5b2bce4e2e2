// What an operator is told about a caller's next request is what that request then gets.
#include <fmt/ranges.h>

#include <array>
#include <set>

#include "edge_cluster.hpp"
#include "seeds.hpp"

namespace starling::sim {
namespace {

std::string_view any_of(Random& random, std::initializer_list<std::string_view> all) {
  return *(all.begin() + random.below(all.size()));
}

std::string draw_limits(Random& random) {
  const std::uint64_t size = 1 + random.below(5);
  const std::string_view per = any_of(random, {"3s", "20s", "1h"});
  switch (random.below(8)) {
    case 0:
      return fmt::format("limits: [{{requests: {}, per: {}}}], algorithm: sliding_window", size, per);
    case 1:
      return fmt::format("limits: [{{requests: {}, per: {}}}], algorithm: rolling_window", size, per);
    case 2:
      return fmt::format("limits: [{{requests: 1, per: {}, burst: {}}}]", per, size);
    case 3:
      return fmt::format("limits: [{{requests: 1, per: 3s, burst: {}, delay: 5s}}]", size);
    case 4:
      return fmt::format("at_once: {}, lease: 1m{}", size, any_of(random, {"", ", queue: 30s"}));
    case 5:
      return fmt::format("limits: [{{tokens: {}00, per: {}}}], lease: 1m{}", size, per,
                         any_of(random, {"", ", expected_cost: 80"}));
    case 6:
      return fmt::format("limits: [{{requests: {}, per: {}}}, {{requests: 9, per: month}}]", size, per);
    default:
      return fmt::format("limits: [{{requests: {}, per: {}}}]", size, per);
  }
}

std::string draw_rule(Random& random, std::size_t number) {
  std::string rule = fmt::format("{{name: r{}, match: {{principal: '*'}}, {}", number, draw_limits(random));
  for (const std::string_view option :
       {"ban: [10s, 1m]", "count_denied: all", "count_statuses: [401]", "quota_mode: true", "by: []",
        "admission: strict", "when_isolated: deny", "learning: true", "ignoring: [{principal: a}]",
        "overrides: [{match: {principal: b}, limits: [{requests: 2, per: 10s}]}]"})
    if (random.chance(option.starts_with("ban") || option.starts_with("count_d") ? 0.35 : 0.12))
      rule += fmt::format(", {}", option);
  return rule + "}";
}

/// Draws until a rules file accepts the combination.
std::string draw_rules(Random& random) {
  std::vector<std::string> rules;
  for (const std::size_t count = 1 + random.below(3); rules.size() < count;) {
    rules.push_back(draw_rule(random, rules.size()));
    if (!parse_config(fmt::format("rules: [{}]", fmt::join(rules, ", ")), "drawn")) rules.pop_back();
  }
  return fmt::format("{}", fmt::join(rules, ", "));
}

/// What a client can see of a decision.
struct Answer {
  std::string outcome;
  std::uint64_t wait_ms = 0;

  explicit Answer(const Decision& decision) {
    if (decision.ticket != 0) {
      outcome = "queued";
    } else if (decision.allowed) {
      outcome = decision.delay_ms > 0 ? "delayed" : "passes";
      wait_ms = decision.delay_ms;
    } else {
      outcome = fmt::format("{} {}", name(decision.tightest->denial), decision.tightest->rule);
      wait_ms = decision.tightest->reset_ms;
    }
  }
};

class ForecastRun {
 public:
  ForecastRun(std::uint64_t seed, std::size_t nodes)
      : random_(seed), rules_(draw_rules(random_)), cluster_(written_options(seed, nodes, rules_)) {
    settle(cluster_);
  }

  const std::string& rules() const { return rules_; }

  /// Changes something, and returns the outcome of the request that follows.
  std::string step() {
    caller_.value = any_of(random_, {"a", "b", "c"});
    node_ = random_.below(cluster_.nodes_count());
    if (random_.chance(0.1)) change_override();
    if (random_.chance(0.3) && !leases_.empty()) end_call();
    if (random_.chance(0.03)) cluster_.lift_ban(node_, "r0", caller_);
    if (random_.chance(0.02) && cluster_.nodes_count() > 1) cut_off_or_heal();

    // A node cannot foresee the hits that are still on their way to it.
    const milliseconds spread(cluster_.nodes_count() > 1 ? 300 : 0);
    cluster_.pass(spread + milliseconds(random_.chance(0.1) ? random_.below(15'000) : random_.below(300)));
    return compare();
  }

 private:
  std::string compare() {
    const Descriptor descriptor{.entries = std::span(&caller_, 1)};
    const Request check{.descriptors = std::span(&descriptor, 1),
                        .delay_ms_max = 60'000,
                        .ticket = new_ticket,
                        .has_no_hits = true};
    const Instant asked_at = cluster_.now();
    const auto foresee = [&] {
      return cluster_.engine(node_).foresee(check, asked_at, cluster_.wall(node_));
    };

    // Asking again and again must not wear out the doubt before a ban.
    for (int i = 0; i < 3; ++i) (void)foresee();
    const Forecast forecast = foresee();
    const Answer foreseen(forecast.decision);
    CHECK((forecast.waits_for != nullptr) == (foreseen.outcome == "queued" || foreseen.outcome == "delayed"));

    std::optional<Answer> given;
    cluster_.offer(node_, check, [&](const CountedDecision& decision) {
      given.emplace(decision);
      if (!decision.lease.empty()) leases_.emplace_back(decision.lease);
    });
    REQUIRE(cluster_.run_until([&] { return given.has_value(); }, asked_at + seconds(1)));
    REQUIRE(foreseen.outcome == given->outcome);

    // The wait for the peers shortens the rest, and in a bucket a part of it is random.
    const auto error_max =
        cluster_.now() == asked_at ? 0 : (cluster_.now() - asked_at) / milliseconds(1) + 17;
    REQUIRE(std::abs(static_cast<std::int64_t>(foreseen.wait_ms - given->wait_ms)) <= error_max);
    return foreseen.outcome.substr(0, foreseen.outcome.find(' '));
  }

  void change_override() {
    using Kind = RuntimeOverride::Kind;
    RuntimeOverride what{.kind = std::array{Kind::limits, Kind::ignoring, Kind::blocking}[random_.below(3)]};
    what.match = {Matcher{.key = "principal", .text = std::string(caller_.value)}};
    if (what.kind == Kind::limits) {
      what.rule = "r0";
      what.limits = {Limit{.requests = random_.below(4), .window_s = 20}};
    }
    REQUIRE(cluster_.set_override(node_, what, seconds(1 + random_.below(10))));
    cluster_.pass(milliseconds(1));
  }

  void end_call() {
    const CallCost cost{.unit = LimitUnit::tokens, .hits = random_.below(200)};
    cluster_.offer(node_,
                   {.lease = leases_.back(),
                    .costs = std::span(&cost, 1),
                    .is_report = true,
                    .status = static_cast<std::uint16_t>(random_.chance(0.7) ? 401 : 200)},
                   [](const CountedDecision&) {});
    leases_.pop_back();
  }

  void cut_off_or_heal() {
    if (std::exchange(is_cut_, !is_cut_)) {
      cluster_.network().heal();
    } else {
      for (const NodeIndex other : {1, 2}) cluster_.cut_both(0, other);
    }
    cluster_.pass(seconds(12));
  }

  Random random_;
  std::string rules_;
  EdgeCluster cluster_;
  Entry caller_{.key = "principal", .value = {}};
  NodeIndex node_ = 0;
  std::vector<std::string> leases_;
  bool is_cut_ = false;
};

std::set<std::string> outcomes_on(std::size_t nodes, std::uint64_t seeds_count) {
  std::set<std::string> outcomes;
  const auto [first, last] = chosen_seeds(seeds_count);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    ForecastRun run(seed, nodes);
    CAPTURE(seed);
    CAPTURE(run.rules());
    for (int step = 0; step < 120; ++step) {
      CAPTURE(step);
      outcomes.insert(run.step());
    }
  }
  return outcomes;
}

}  // namespace

TEST_SUITE("sim.forecast") {
  TEST_CASE("one node foresees each answer to the millisecond") {
    const std::set<std::string> outcomes = outcomes_on(1, 600);
    for (const char* each : {"passes", "delayed", "queued", "limit", "in_flight", "banned", "blocked"})
      CHECK_MESSAGE(outcomes.contains(each), each);
  }

  TEST_CASE("a node of a cluster foresees each answer, also while it is cut off") {
    CHECK(outcomes_on(3, 100).contains("isolated"));
  }
}

}  // namespace starling::sim
