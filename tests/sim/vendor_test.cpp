// Teams call a vendor that refuses, under the rules of docs/fair-shares.md and docs/vendor-limits.md. The
// vendor's headers are as late as they can be: they come with the report, when the call has ended.
// The first seed of STARLING_SEEDS runs all loads on 30 nodes too.
#include <doctest/doctest.h>

#include <functional>

#include "edge_cluster.hpp"
#include "model_vendor.hpp"

namespace starling::sim {
namespace {

using Counts = ModelVendor::Counts;

class VendorWorld {
 public:
  static constexpr int settling_s = 120;
  int judged_s = 900;  ///< set it before any team is added

  struct Limit {
    LimitUnit unit;
    Hits written;
    ModelVendor vendor;
  };
  struct Place {
    std::uint64_t seed;
    std::size_t nodes;
  };
  /// Parts of 1. A call fails if two retries are denied too.
  struct Figures {
    double denied, quiet_failed, refused, used, modest_failed;
  };

  VendorWorld(std::vector<Limit> limits, Place place, bool follows = true)
      : limits_(std::move(limits)),
        follows_(follows),
        cluster_(written_options(place.seed, place.nodes, rules_text())) {
    settle(cluster_);
    began_ = cluster_.now();
  }

  double between(double least, double most) { return least * std::pow(most / least, draw()); }
  /// A model writes 60 tokens a second.
  static VendorCall call_of(double input, double output, double max_tokens, double cached_part = 0) {
    return {input, input * cached_part, output, max_tokens, 2 + output / 60};
  }

  /// `load`: what the team asks for, as a multiple of the vendor's first limit.
  void add_team(const std::string& name, double load, const std::function<VendorCall()>& make) {
    const ModelVendor& vendor = limits_.front().vendor;
    double mean = 0;
    for (int i = 0; i < 1000; ++i) mean += vendor.cost_of(make()) / 1000;
    for (double at_s = 0; at_s < settling_s + judged_s;) {
      at_s -= std::log(draw()) * mean / (load * vendor.limit() / 60);
      ask({name, make(), at_s >= settling_s}, at_s);
    }
  }
  void add_quiet_teams(double max_tokens) {
    for (int i = 0; i < 6 * (settling_s + judged_s) / 8;
         ++i) {  // six teams, each with a call in eight seconds
      const double at_s = draw() * (settling_s + judged_s);
      ask({"quiet" + std::to_string(i % 6), call_of(between(150, 1500), between(50, 500), max_tokens),
           at_s >= settling_s},
          at_s);
    }
  }

  void edit_when_settled(Hits written) {
    after(settling_s, [this, written] {
      limits_.front().written = written;
      for (NodeIndex node = 0; node < cluster_.nodes_count(); ++node)
        cluster_.replace_rules(node, written_options(1, 1, rules_text()).rules);
    });
  }

  Figures run() {
    cluster_.pass(seconds(settling_s + judged_s));
    REQUIRE(cluster_.failure() == "");
    const Figures figures{denied_ / calls_, quiet_failed_ / std::max(quiet_calls_, 1.0), refused_ / sent_,
                          used_ / judged_s / (limits_.front().vendor.limit() / 60),
                          modest_failed_ / std::max(modest_calls_, 1.0)};
    MESSAGE(
        fmt::format("denied at first {:.2f} %, quiet failed {:.2f} %, modest failed {:.2f} %, vendor refused "
                    "{:.2f} %, used {:.1f} %",
                    100 * figures.denied, 100 * figures.quiet_failed, 100 * figures.modest_failed,
                    100 * figures.refused, 100 * figures.used));
    return figures;
  }

 private:
  struct Try {
    std::string team;
    VendorCall call;
    bool is_judged = false;
    int retries = 0;
  };

  std::string rules_text() const {
    std::string text;
    for (const Limit& limit : limits_)
      text += fmt::format(
          "{{name: {0}, match: {{}}, limits: [{{{0}: {1}, per: 1m, burst: {1}}}], lease: 10m}}, "
          "{{name: team-{0}, match: {{team: '*'}}, limits: [{{{0}: {2}, per: 1m}}], algorithm: "
          "sliding_window, lease: 10m, shrinks_with: {0}}}, ",
          name(limit.unit), limit.written, 2 * limit.written);
    return text;
  }
  double draw() { return static_cast<double>(1 + cluster_.random().below(1'000'000)) / 1e6; }
  double now_s() { return std::chrono::duration<double>(cluster_.now() - began_).count(); }
  NodeIndex any_node() { return cluster_.random().below(cluster_.nodes_count()); }
  void after(double time_s, std::function<void()> action) {
    cluster_.at(cluster_.now() + std::chrono::duration_cast<Duration>(std::chrono::duration<double>(time_s)),
                std::move(action));
  }

  void ask(const Try& one, double pause_s) {
    if (one.is_judged && one.retries == 0) {
      ++calls_;
      quiet_calls_ += one.team.starts_with("quiet") ? 1 : 0;
      modest_calls_ += one.team == "modest" ? 1 : 0;
    }
    after(pause_s, [this, one] {
      const TokenEstimate estimate{static_cast<Hits>(one.call.input), static_cast<Hits>(one.call.max_tokens)};
      cluster_.send(any_node(), {{.key = "team", .value = one.team}}, {.estimate = estimate},
                    [this, one](const CountedDecision& decision) {
                      if (decision.allowed) return send(one, std::string(decision.lease));
                      retry(one, std::ceil(static_cast<double>(decision.tightest->reset_ms) / 1000));
                    });
    });
  }

  void retry(Try one, double wait_s) {
    denied_ += one.is_judged && one.retries == 0 ? 1 : 0;
    if (++one.retries <= 2) return ask(one, wait_s);
    quiet_failed_ += one.is_judged && one.team.starts_with("quiet") ? 1 : 0;
    modest_failed_ += one.is_judged && one.team == "modest" ? 1 : 0;
  }

  void send(const Try& one, const std::string& lease) {
    double wait_s = 0;
    for (Limit& limit : limits_) wait_s = std::max(wait_s, limit.vendor.refusal_of(one.call, now_s()));
    const VendorCall call = wait_s > 0 ? VendorCall{.takes_s = 0.1} : one.call;
    std::vector<VendorCount> headers;
    for (auto& [unit, written, vendor] : limits_) {
      vendor.begin(call);
      if (follows_)
        headers.push_back({unit == LimitUnit::uncached_input_tokens ? LimitUnit::input_tokens : unit,
                           static_cast<Hits>(vendor.remaining()), static_cast<Hits>(vendor.limit())});
    }
    if (now_s() >= settling_s) {
      ++sent_;
      refused_ += wait_s > 0 ? 1 : 0;
      used_ += limits_.front().vendor.cost_of(call);
    }
    if (wait_s > 0) retry(one, wait_s);
    after(call.takes_s, [this, call, lease, headers] {
      for (Limit& limit : limits_) limit.vendor.end(call, now_s());
      const std::vector<CallCost> costs{
          {LimitUnit::tokens, static_cast<Hits>(call.input + call.output)},
          {LimitUnit::input_tokens, static_cast<Hits>(call.input)},
          {LimitUnit::uncached_input_tokens, static_cast<Hits>(call.input - call.cached)},
          {LimitUnit::output_tokens, static_cast<Hits>(call.output)}};
      cluster_.offer(any_node(), {.lease = lease, .costs = costs, .is_report = true, .vendor = headers},
                     [](const CountedDecision&) {});
    });
  }

  std::vector<Limit> limits_;
  bool follows_;
  EdgeCluster cluster_;
  Instant began_;
  double calls_ = 0, denied_ = 0, quiet_calls_ = 0, quiet_failed_ = 0, sent_ = 0, refused_ = 0, used_ = 0;
  double modest_calls_ = 0, modest_failed_ = 0;  // of a team that is busy, but below its fair share
};

void for_each_place(const std::function<void(VendorWorld::Place)>& test) {
  const auto [first, last] = chosen_seeds(1);
  for (std::uint64_t seed = first; seed <= last; ++seed)
    for (const std::size_t nodes : {3, 30}) {
      if (nodes == 30 && (seed > first || seed == 1)) continue;
      INFO(fmt::format("seed {}, {} nodes", seed, nodes));
      test({seed, nodes});
    }
}

VendorWorld::Figures run_agents(VendorWorld::Place place, int teams_count, double load, double cached_part) {
  INFO(fmt::format("{} teams, load {}, {} cached", teams_count, load, cached_part));
  VendorWorld world({{LimitUnit::uncached_input_tokens, 2'000'000, {Counts::uncached_input, 2e6}},
                     {LimitUnit::output_tokens, 400'000, {Counts::produced_output, 4e5}}},
                    place);
  for (int team = 0; team < teams_count; ++team)
    world.add_team("agents" + std::to_string(team), load / teams_count, [&] {
      return VendorWorld::call_of(world.between(6e4, 14e4), world.between(60, 2000), 32'000, cached_part);
    });
  return world.run();
}

VendorWorld::Figures run_overload(VendorWorld::Place place, Counts counts, double granted,
                                  bool follows = true) {
  INFO(fmt::format("way {}, {} granted", static_cast<int>(counts), granted));
  VendorWorld world({{LimitUnit::tokens, 600'000, {counts, granted * 6e5}}}, place, follows);
  world.add_team("chat", 1.5, [&] {
    return VendorWorld::call_of(world.between(200, 3000), world.between(50, 1000), 2048);
  });
  world.add_team("batch", 1, [&] {
    return VendorWorld::call_of(world.between(1000, 20'000), world.between(200, 2000), 4096);
  });
  world.add_quiet_teams(2048);
  return world.run();
}

VendorWorld::Figures run_short_responses(VendorWorld::Place place, Hits written, double granted) {
  INFO(fmt::format("{} written, {} granted", written, granted));
  VendorWorld world({{LimitUnit::tokens, written, {Counts::sum_of_both, granted}}}, place);
  world.judged_s *= static_cast<int>(6e5 / granted);  // 1 % of the quiet calls must be more than one call
  const auto call = [&] { return VendorWorld::call_of(100, world.between(50, 200), 4000); };
  for (const char* team : {"one", "two"}) world.add_team(team, 1.5, call);
  world.add_team("modest", 0.1, call);
  for (int i = 0; i < 10; ++i) world.add_team("quiet" + std::to_string(i), 0.01, call);
  return world.run();
}

void check_followed(const VendorWorld::Figures& figures, double modest_failed_max = 0.02) {
  CHECK(figures.refused <= 0.05);
  CHECK(figures.modest_failed <= modest_failed_max);
  CHECK(figures.quiet_failed <= 0.01);
  CHECK(figures.used >= 0.85);
}

TEST_SUITE("sim.vendor") {
  TEST_CASE("agents with cached prompts pass at 70 % load, and a lone team gets the rate") {
    for_each_place([](VendorWorld::Place place) {
      for (const double cached_part : {0.9, 0.97}) {
        for (const int teams_count : {1, 3})
          CHECK(run_agents(place, teams_count, 0.7, cached_part).denied <= 0.01);
        CHECK(run_agents(place, 1, 1.5, cached_part).used >= 0.9);
      }
    });
  }

  TEST_CASE("a bucket follows a vendor that counts max_tokens, or grants less") {
    for_each_place([](VendorWorld::Place place) {
      for (const auto& [counts, granted] :
           std::vector<std::pair<Counts, double>>{{Counts::all_used, 1},
                                                  {Counts::all_used, 0.9},
                                                  {Counts::all_used, 0.3},
                                                  {Counts::larger_of_both, 1},
                                                  {Counts::sum_of_both, 1},
                                                  {Counts::sum_each_minute, 1}}) {
        check_followed(run_overload(place, counts, granted));
      }
    });
  }

  TEST_CASE("a flood is busy also if it uses a twentieth of what the vendor counts") {
    for_each_place([](VendorWorld::Place place) {
      check_followed(run_short_responses(place, 600'000, 6e5));
      check_followed(run_short_responses(place, 3'000'000, 6e5));
      // This vendor takes 29 calls a minute. A share is then smaller than the manual advises, and coarse.
      check_followed(run_short_responses(place, 600'000, 1.2e5), 0.2);
    });
  }

  TEST_CASE("late headers do not make shares swing, so a team below its share passes") {
    for_each_place([](VendorWorld::Place place) {
      for (const Counts counts : {Counts::all_used, Counts::sum_of_both}) {
        VendorWorld world({{LimitUnit::tokens, 600'000, {counts, 5.4e5}}}, place);
        const auto call = [&] { return VendorWorld::call_of(1000, world.between(200, 2000), 4000); };
        for (const char* team : {"one", "two"}) world.add_team(team, 2, call);
        world.add_team("modest", 0.1, call);
        check_followed(world.run());
      }
    });
  }

  TEST_CASE("an edit of the bucket does not stall the teams") {
    for_each_place([](VendorWorld::Place place) {
      VendorWorld world({{LimitUnit::tokens, 600'000, {Counts::all_used, 4e5}}}, place);
      world.judged_s = 30;
      for (const char* team : {"one", "two"})
        world.add_team(team, 2, [&] { return VendorWorld::call_of(1000, world.between(100, 400), 500); });
      world.edit_when_settled(650'000);
      CHECK(world.run().used >= 0.5);
    });
  }

  TEST_CASE("without its headers, the same vendor refuses") {
    CHECK(run_overload({1, 3}, Counts::sum_of_both, 1, false).refused > 0.25);
  }
}

}  // namespace
}  // namespace starling::sim
