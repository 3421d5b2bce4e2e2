/// `admission: strict` with drawn rules, bursts, networks and faults. `STARLING_SEEDS=FIRST:LAST` selects
/// other seeds.
#include <numeric>

#include "strict_judge.hpp"
#include "support.hpp"

namespace starling::sim {
namespace {

enum class Trouble : std::uint8_t { none, restarts, joins, kill, pause, partition };

/// Options whose promises differ from those of a plain strict limit.
enum class Option : std::uint8_t { none, quota_mode, reported_costs };

template <class T>
T one_of(Random& random, std::initializer_list<T> choices) {
  return *(choices.begin() + random.below(choices.size()));
}

SimulationOptions draw_cluster(std::uint64_t seed, Option option, Random& random) {
  const std::size_t nodes = seed % 200 == 0 ? one_of(random, {30U, 60U, 100U}) : 2 + random.below(7);
  const auto limit = one_of<Hits>(random, {1, 2, 5, 20, 100, 400});
  SimulationOptions options =
      small_cluster(seed, nodes, limit, one_of(random, {1U, 1U, 2U, 3600U, 2'592'000U}));
  options.check_every_step = false;
  Rule rule = options.rules.rules[0];
  rule.admission = Admission::strict;
  rule.when_isolated = one_of(random, {WhenIsolated::local, WhenIsolated::local, WhenIsolated::deny});
  if (random.chance(0.25)) rule.algorithm = Algorithm::sliding_window;
  // Reports and hits in a spent alternative count without a proof. Only in a fixed window can the judge tell
  // what they justify.
  if (option != Option::none) rule.algorithm = Algorithm::fixed_window;
  rule.quota_mode = option == Option::quota_mode;
  Rule of_all = rule;
  of_all.name = "all";
  of_all.by.emplace();
  of_all.limits = {{.requests = 3 * limit, .window_s = 3}};
  if (option == Option::none && random.chance(0.2)) {
    rule.at_once = 1 + random.below(limit);
    rule.lease_s = 60;
  }
  options.rules.rules = {rule};
  if (rule.quota_mode || random.chance(0.3)) options.rules.rules.push_back(of_all);
  return options;
}

class StrictRun {
 public:
  explicit StrictRun(std::uint64_t seed, Option option = Option::none)
      : random_(seed),
        option_(option),
        options_(draw_cluster(seed, option, random_)),
        trouble_(static_cast<Trouble>(random_.below(6))),
        simulation_(options_),
        judge_(simulation_, promise()) {}

  std::string run() {
    const std::size_t first_count =
        trouble_ == Trouble::joins ? 1 + random_.below(options_.nodes - 1) : options_.nodes;
    list(first_count);
    for (NodeIndex node = 0; node < first_count; ++node) simulation_.start(node);
    pass(seconds(2));
    const LinkOptions link{.delay = std::chrono::microseconds(one_of(random_, {100, 500, 5000})),
                           .jitter = milliseconds(one_of(random_, {0, 1, 5})),
                           .loss = one_of(random_, {0.0, 0.01, 0.05}),
                           .duplication = one_of(random_, {0.0, 0.1}),
                           .reordering = one_of(random_, {0.0, 0.1})};
    simulation_.network().set_options(link);
    const Instant end = simulation_.now() + length;
    const auto cost_max = one_of<Hits>(random_, {1, 1, 7});
    for (int burst = 0; burst < 24; ++burst) plan_burst(cost_max);
    if (option_ == Option::reported_costs) plan_reports();
    pass(random_.jittered(seconds(1), 1.0));
    make_trouble(first_count);
    simulation_.run_until(std::max(end, simulation_.now()) + seconds(2));
    const std::string failure = judge_.failure();
    if (failure.empty()) return {};
    return fmt::format("{} ({} nodes, trouble {}, window {} s, {}, {}, at once {}, {})", failure,
                       options_.nodes, static_cast<int>(trouble_), rule().limits[0].window_s,
                       name(rule().algorithm), name(rule().when_isolated), rule().at_once.value_or(0),
                       link.to_string());
  }

 private:
  static constexpr Duration length = seconds(6);

  const Rule& rule() const { return options_.rules.rules[0]; }
  StrictJudge::Promise promise() const {
    const bool needs_all = rule().when_isolated == WhenIsolated::deny;
    return {.groups_count = trouble_ >= Trouble::pause && !needs_all ? 2U : 1U,
            .denies_only_at_limit = trouble_ <= Trouble::joins,
            .slides = rule().algorithm == Algorithm::sliding_window,
            .has_alternatives = rule().quota_mode};
  }
  void pass(Duration time) { simulation_.run_until(simulation_.now() + time); }
  void list(std::size_t count) {
    std::vector<NodeIndex> nodes(count);
    std::iota(nodes.begin(), nodes.end(), 0);
    simulation_.list_in_dns(nodes);
  }

  void plan_burst(Hits cost_max) {
    const Instant begin = simulation_.now() + random_.jittered(length / 2, 1.0);
    const Duration half = milliseconds(one_of(random_, {0, 1, 10, 300}));
    const std::string caller = std::to_string(random_.below(4));
    const NodeIndex first = random_.below(options_.nodes);
    const std::size_t width = 1 + random_.below(options_.nodes);
    const Hits most = rule().limits[0].requests / one_of<Hits>(random_, {1, 3}) + 6;
    for (Hits left = 1 + random_.below(most); left > 0; --left)
      simulation_.at(begin + random_.jittered(half, 1.0), [=, this] {
        judge_.ask((first + random_.below(width)) % options_.nodes, caller, 1 + random_.below(cost_max));
      });
  }

  void plan_reports() {
    for (int report = 0; report < 24; ++report)
      simulation_.at(simulation_.now() + random_.jittered(length / 2, 1.0), [this] {
        const NodeIndex node = random_.below(options_.nodes);
        const Hits cost = 1 + random_.below(rule().limits[0].requests / 4 + 1);
        judge_.report(node, std::to_string(random_.below(4)), cost);
      });
  }

  void wait_for(NodeIndex node, EngineState state) {
    simulation_.run_until([&] { return simulation_.engine(node).state() == state; },
                          simulation_.now() + seconds(20));
  }

  void restart(NodeIndex node, bool is_killed) {
    judge_.on_stop(node, is_killed);
    if (!is_killed) {
      simulation_.leave(node, seconds(5));
      wait_for(node, EngineState::left);
    }
    simulation_.kill(node);
    pass(random_.jittered(milliseconds(200), 1.0));
    simulation_.start(node);
    wait_for(node, EngineState::ready);
  }

  void make_trouble(std::size_t running_count) {
    const NodeIndex victim = random_.below(options_.nodes);
    const Duration time = random_.jittered(seconds(2), 1.0);
    switch (trouble_) {
      case Trouble::none:
        return;
      case Trouble::restarts:
        for (NodeIndex step = 0; step < 6; ++step) restart((victim + step) % options_.nodes, false);
        return;
      case Trouble::joins:
        for (NodeIndex node = running_count; node < options_.nodes; ++node) {
          list(node + 1);
          simulation_.start(node);
          pass(random_.jittered(time / static_cast<int>(options_.nodes), 1.0));
        }
        return;
      case Trouble::kill:
        return restart(victim, true);
      case Trouble::pause:
        simulation_.pause(victim, simulation_.now() + time);
        return pass(time);
      case Trouble::partition:
        std::array<std::vector<NodeIndex>, 2> groups;
        for (NodeIndex node = 0; node < options_.nodes; ++node) groups[random_.below(2)].push_back(node);
        simulation_.network().partition(groups);
        pass(time);
        return simulation_.network().heal();
    }
  }

  Random random_;
  Option option_;
  SimulationOptions options_;
  Trouble trouble_;
  Simulation simulation_;
  StrictJudge judge_;
};

void run_drawn(std::uint64_t usual_count, Option option) {
  const auto [first, last] = chosen_seeds(usual_count);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const std::string failure = StrictRun(seed, option).run();
    CHECK_MESSAGE(failure.empty(), "seed ", seed, ": ", failure);
  }
}

}  // namespace

TEST_SUITE("sim.strict") {
  TEST_CASE("reordered heartbeats of a restart deny nothing") {
    for (const std::uint64_t seed : {300'018, 300'696}) CHECK(StrictRun(seed).run() == "");
  }

  TEST_CASE("a handshake whose packets cross or are lost denies nothing") {
    for (const std::uint64_t seed : {180'286, 920'263, 920'605, 924'889}) CHECK(StrictRun(seed).run() == "");
  }

  TEST_CASE("nodes meet although DNS changes many times within one round trip") {
    CHECK(StrictRun(2'001'200).run() == "");
  }

  TEST_CASE("many claims do not hide that a peer has left") {
    CHECK(StrictRun(1'033'746).run() == "");
  }

  TEST_CASE("five lost packets on a slow link make no peer silent") {
    CHECK(StrictRun(1'133'088).run() == "");
  }

  TEST_CASE("late heartbeats at a join do not slow down the repetition of lost questions") {
    CHECK(StrictRun(2'001'808).run() == "");
  }

  TEST_CASE("a large cluster denies nothing while many nodes join, or in a burst at two nodes") {
    for (const std::uint64_t seed : {922'200, 923'200, 924'000, 1'125'000})
      CHECK(StrictRun(seed).run() == "");
  }

  TEST_CASE("drawn runs keep the promises of strict admission") {
    run_drawn(399, Option::none);
  }

  TEST_CASE("under `quota_mode`, a request passes exactly while one alternative has room") {
    run_drawn(99, Option::quota_mode);
  }

  TEST_CASE("reported costs never wait, and checks beside them keep the limit") {
    run_drawn(99, Option::reported_costs);
  }
}

}  // namespace starling::sim
