// Teams share a vendor's tokens under the rules of docs/fair-shares.md. Their calls differ much in size and
// length, and bring wrong estimates. The first seed of STARLING_SEEDS runs all loads on 30 nodes too.
#include <doctest/doctest.h>

#include <cmath>
#include <list>
#include <map>

#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

constexpr double vendor_rate = 10'000;  // a second
constexpr double vendor_burst = 600'000;
constexpr const char* vendor_rules =
    "{name: vendor, match: {}, limits: [{tokens: 600k, per: 1m, burst: 600k}], lease: 10m}, "
    "{name: teams, match: {team: '*'}, limits: [{tokens: 1200k, per: 1m}], algorithm: sliding_window, "
    "lease: 10m, shrinks_with: vendor}";

/// Teams that behave alike.
struct TeamGroup {
  std::string name;  // "quiet" must not be denied
  int count = 1;
  double load = 0;  // what each asks for, as a multiple of the rate
  double tokens_min = 200;
  double tokens_max = 100'000;
  int together = 1;   // calls that begin at once
  double call_s = 0;  // 0: from 1 to 60
  double begins_s = 0;
  bool are_workers = false;  // they never give up, and begin the next call when one ends
  Hits max_tokens = 0;       // not 0: the estimate of output, whatever a call uses
  bool is_output = false;    // its tokens are output, so the longest response takes the longest time
  double grows_s = 0;        // until then, its responses have 100 tokens
};

TeamGroup output(TeamGroup group, Hits max_tokens = 0) {
  group.is_output = true;
  group.max_tokens = max_tokens;
  return group;
}

class ModelTeams {
 public:
  static constexpr int settling_s = 300;
  static constexpr int judged_s = 1200;

  /// `bias`: an estimate is so many times the cost. 0: each is drawn between half and twice.
  ModelTeams(const std::vector<TeamGroup>& groups, double bias, std::uint64_t seed, std::size_t nodes)
      : bias_(bias), cluster_(written_options(seed, nodes, vendor_rules)) {
    settle(cluster_);
    for (const TeamGroup& group : groups)
      for (int i = 0; i < group.count; ++i)
        plan(teams_.emplace_back(Team{
                 .group = &group, .name = group.name + std::to_string(i), .grows_at = after(group.grows_s)}),
             group.begins_s);
  }

  /// Nothing tells a node that responses have grown before they end, so the peak has no bound here.
  void run_and_judge_overdraft() {
    cluster_.pass(seconds(settling_s + judged_s));
    REQUIRE(cluster_.failure() == "");
    tell(worst_share());
    CHECK(peak_ > vendor_burst);
    CHECK(quiet_retried_ <= 0.01 * quiet_calls_);  // a retry would hide a wait of minutes
    CHECK(vendor_level_ <= 1.25 * vendor_burst);   // the debt is paid
  }

  void run_and_judge() {
    cluster_.pass(seconds(settling_s));
    for (Team& team : teams_) team.asked = team.got = 0;
    cluster_.pass(seconds(judged_s));
    REQUIRE(cluster_.failure() == "");
    const double share = worst_share();
    tell(share);
    CHECK(quiet_given_up_ <= 0.01 * quiet_calls_);
    CHECK(share >= (teams_.size() == 1 ? 0.9 : 0.8));
    CHECK(peak_ <= 2 * vendor_burst);
  }

 private:
  struct Team {
    const TeamGroup* group = nullptr;
    std::string name;
    double asked = 0;
    double got = 0;
    Instant grows_at;
  };
  struct ModelCall {
    Team* team = nullptr;
    double tokens = 0;
    double estimate = 0;
    int retries = 0;
  };

  void tell(double share) const {
    const double quiet_count = std::max(quiet_calls_, 1.0);
    MESSAGE(fmt::format(
        "quiet calls denied {:.2f} %, at first {:.2f} %, worst share {:.1f} %, peak {:.2f} bursts",
        100 * quiet_given_up_ / quiet_count, 100 * quiet_retried_ / quiet_count, 100 * share,
        peak_ / vendor_burst));
  }

  double draw() { return static_cast<double>(1 + cluster_.random().below(1'000'000)) / 1e6; }
  NodeIndex any_node() { return cluster_.random().below(cluster_.nodes_count()); }
  Instant after(double time_s) {
    return cluster_.now() + std::chrono::duration_cast<Duration>(std::chrono::duration<double>(time_s));
  }

  /// Sizes are log-uniform, and the pauses between calls exponential.
  void plan(Team& team, double pause_s) {
    cluster_.at(after(pause_s), [this, &team] {
      const TeamGroup& group = *team.group;
      const double ratio = group.tokens_max / group.tokens_min;
      for (int i = 0; i < group.together; ++i) begin(team);
      if (group.are_workers) return;
      const double mean = (group.tokens_max - group.tokens_min) / std::log(ratio);
      plan(team, -std::log(draw()) * mean * group.together / (group.load * vendor_rate));
    });
  }

  void begin(Team& team) {
    const TeamGroup& group = *team.group;
    const double tokens =
        cluster_.now() < team.grows_at
            ? 100
            : std::floor(group.tokens_min * std::pow(group.tokens_max / group.tokens_min, draw()));
    team.asked += group.are_workers ? vendor_rate * judged_s : tokens;
    quiet_calls_ += group.name == "quiet" ? 1 : 0;
    const double estimate = tokens * (bias_ > 0 ? bias_ : std::exp2(2 * draw() - 1));
    // Large maxima do most harm if no node knows of the other calls yet.
    ask({.team = &team, .tokens = tokens, .estimate = estimate}, group.max_tokens > 0 ? 0 : 0.1 * draw());
  }

  void ask(const ModelCall& call, double pause_s) {
    cluster_.at(after(pause_s), [this, call] {
      const TeamGroup& group = *call.team->group;
      TokenEstimate estimate;
      (group.is_output ? estimate.output : estimate.input) = static_cast<Hits>(call.estimate);
      if (group.max_tokens > 0) estimate.output = group.max_tokens;
      cluster_.send(any_node(), {{.key = "team", .value = call.team->name}}, {.estimate = estimate},
                    [this, call](const CountedDecision& decision) {
                      decision.allowed ? run(call, decision.lease) : retry(call, decision.tightest->reset_ms);
                    });
    });
  }

  /// Twice, after Retry-After, as the SDKs do.
  void retry(ModelCall call, std::uint64_t wait_ms) {
    const bool is_quiet = call.team->group->name == "quiet";
    quiet_retried_ += is_quiet && call.retries == 0 ? 1 : 0;
    quiet_given_up_ += is_quiet && call.retries == 2 ? 1 : 0;
    if (++call.retries <= 2 || call.team->group->are_workers)
      ask(call, std::ceil(static_cast<double>(wait_ms) / 1000));
  }

  void run(const ModelCall& call, std::string_view lease) {
    call.team->got += call.tokens;
    const std::chrono::duration<double> since = cluster_.now() - std::exchange(last_call_at_, cluster_.now());
    vendor_level_ = std::max(0.0, vendor_level_ - since.count() * vendor_rate) + call.tokens;
    peak_ = std::max(peak_, vendor_level_);
    const TeamGroup& group = *call.team->group;
    const double longest_s = group.call_s > 0 ? group.call_s : 60;
    const double call_s =
        group.is_output ? 1 + (longest_s - 1) * call.tokens / group.tokens_max : group.call_s;
    cluster_.at(after(call_s > 0 ? call_s : 1 + 59 * draw()), [this, call, text = std::string(lease)] {
      const CallCost told{.unit = LimitUnit::tokens, .hits = static_cast<Hits>(call.tokens)};
      cluster_.offer(any_node(), {.lease = text, .costs = std::span(&told, 1), .is_report = true},
                     [](const CountedDecision&) {});
      if (call.team->group->are_workers) begin(*call.team);
    });
  }

  /// What the worst served group gets of its max-min fair share.
  double worst_share() {
    teams_.sort([](const Team& a, const Team& b) { return a.asked < b.asked; });
    double left = vendor_rate * judged_s;
    std::size_t left_count = teams_.size();
    std::map<std::string, std::pair<double, double>> groups;  // got, and fair
    for (const Team& team : teams_) {
      const double fair = std::min(team.asked, left / static_cast<double>(left_count--));
      left -= fair;
      groups[team.group->name].first += team.got;
      groups[team.group->name].second += fair;
    }
    double worst = 1;
    for (const auto& [name, sums] : groups) worst = std::min(worst, sums.first / sums.second);
    return worst;
  }

  double bias_;
  EdgeCluster cluster_;
  std::list<Team> teams_;
  double quiet_calls_ = 0;
  double quiet_retried_ = 0;
  double quiet_given_up_ = 0;
  // The vendor's own bucket, if it takes all tokens of a call at its start.
  double vendor_level_ = 0;
  double peak_ = 0;
  Instant last_call_at_;
};

TEST_SUITE("sim.fair") {
  TEST_CASE("calls with wrong estimates share a vendor's tokens") {
    const TeamGroup quiet{"quiet", 6, 0.01, 200, 2000};
    const std::map<std::string, std::vector<TeamGroup>> loads{
        {"mixed",
         {{"noisy", 1, 4}, {"busy", 1, 1}, {"small", 1, 0.6, 200, 5000}, {"large", 1, 1, 30'000}, quiet}},
        {"ten heavy", {{"heavy", 10, 0.3}, quiet}},
        {"late batch", {{"batch", 1, 0, 20'000, 45'000, 50, 0, ModelTeams::settling_s, true}, quiet}},
        {"quiet bursts", {{"heavy", 2, 2, 15'000, 40'000}, {"quiet", 1, 0.01, 300, 800, 20}}},
        {"lone", {{.name = "lone", .load = 1.5, .call_s = 60}}}};
    const auto [first, last] = chosen_seeds(1);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      for (const auto& load : loads)
        for (const double bias : {0.0, 0.5, 2.0})
          for (const std::size_t nodes : {3, 30}) {
            if (nodes == 30 && (seed > first || (seed == 1 && (bias > 0 || load.first != "mixed")))) continue;
            INFO(fmt::format("{}, bias {}, seed {}, {} nodes", load.first, bias, seed, nodes));
            ModelTeams(load.second, bias, seed, nodes).run_and_judge();
          }
  }

  TEST_CASE("a lone team gets the rate although its large estimates are too high") {
    ModelTeams({{.name = "lone", .load = 1.5, .call_s = 60}}, 2, 980'012, 3).run_and_judge();
  }

  TEST_CASE("a max_tokens above the burst leaves room for quiet calls") {
    const TeamGroup quiet{"quiet", 6, 0.01, 200, 2000};
    const TeamGroup careless{
        .name = "quiet", .count = 2, .load = 0.002, .tokens_max = 2000, .max_tokens = 1'000'000};
    const TeamGroup huge{.name = "huge",
                         .count = 2,
                         .load = 0.1,
                         .tokens_max = 20'000,
                         .together = 4,
                         .max_tokens = 1'000'000};
    const auto [first, last] = chosen_seeds(1);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      for (const auto& load : {std::vector{huge, quiet}, std::vector{huge, careless}}) {
        INFO(fmt::format("seed {}", seed));
        ModelTeams(load, 0, seed, 5).run_and_judge();
      }
  }

  TEST_CASE("output is shared by what responses use, whatever their max_tokens") {
    const TeamGroup quiet{"quiet", 6, 0.01, 200, 2000};
    const TeamGroup heavy{"heavy", 10, 0.3};
    const auto new_teams = [](int count) {
      return output({"new", count, 0.01, 100, 400, 12, 0, ModelTeams::settling_s}, 32'000);
    };
    const TeamGroup batch{"batch", 1, 0, 20'000, 45'000, 50, 0, ModelTeams::settling_s, true};
    const std::map<std::string, std::vector<TeamGroup>> loads{
        {"quiet teams with a large maximum", {heavy, output(quiet, 32'000)}},
        {"one maximum for all", {output({"heavy", 5, 0.6, 200, 32'000}, 32'000), output(quiet, 32'000)}},
        {"lone", {output({"lone", 1, 1.5, 200, 8000}, 32'000)}},
        {"rare long responses", {heavy, output({"quiet", 3, 0.01, 20, 8000}, 32'000)}},
        {"quiet teams with a very large maximum", {heavy, output(quiet, 128'000)}},
        {"a new team", {heavy, new_teams(1), quiet}},
        {"three new teams", {heavy, new_teams(3), quiet}},
        {"long responses", {output(heavy), output(quiet)}},
        {"late batch", {output(batch), output(quiet)}}};
    const auto [first, last] = chosen_seeds(1);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      for (const auto& load : loads)
        for (const std::size_t nodes : {3, 30}) {
          if (nodes == 30 && (seed > first || seed == 1)) continue;
          INFO(fmt::format("{}, seed {}, {} nodes", load.first, seed, nodes));
          ModelTeams(load.second, 1, seed, nodes).run_and_judge();
        }
  }

  TEST_CASE("growing responses overdraw the bucket, and quiet calls still pass") {
    const auto growing = [](TeamGroup group) {
      group.grows_s = ModelTeams::settling_s;
      return output(group, 32'000);
    };
    const TeamGroup quiet{"quiet", 6, 0.01, 200, 2000};
    const TeamGroup steady = growing({"growing", 1, 8, 7000, 9000, 1, 20});  // ten calls a second
    const std::map<std::string, std::vector<TeamGroup>> loads{
        {"one team", {steady, output(quiet, 32'000)}},
        {"beside heavy teams", {steady, {"heavy", 3, 0.3}, quiet}},
        {"beside floods of small calls", {steady, {"heavy", 5, 0.5, 2000, 6000}, quiet}},
        {"five teams", {growing({"growing", 5, 1, 2000, 20'000}), quiet}},
        {"workers", {growing({"growing", 1, 0, 28'000, 32'000, 40, 0, 200, true}), quiet}}};
    const auto [first, last] = chosen_seeds(1);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      for (const auto& load : loads)
        for (const std::size_t nodes : {3, 30}) {
          if (nodes == 30 && (seed > first || seed == 1)) continue;
          INFO(fmt::format("{}, seed {}, {} nodes", load.first, seed, nodes));
          ModelTeams(load.second, 1, seed, nodes).run_and_judge_overdraft();
        }
  }
}

}  // namespace
}  // namespace starling::sim
