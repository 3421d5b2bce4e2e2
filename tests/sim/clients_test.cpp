// One ordinary fault must not hurt a client that keeps the rules, nor spare one that breaks them.
#include "clients.hpp"

#include <doctest/doctest.h>

#include <list>

namespace starling::sim {
namespace {

enum class Mishap : std::uint8_t { crash, pause, restart, lone_start, full_table, skew };
constexpr std::array mishap_names{"crash", "pause", "restart", "lone start", "full table", "skew"};

struct BanRules {
  std::string text;
  Duration span{};      // the window, or the time in which the bucket fills
  Duration hit_time{};  // between two requests at exactly the rate of the limit
  bool counts_failures = false;
};

BanRules draw_ban_rules(Random& random) {
  const auto one_of = [&](auto... choices) {
    return std::array{choices...}[random.below(sizeof...(choices))];
  };
  const int requests = one_of(5, 10, 30, 100);
  const int per_s = one_of(1, 2, 10, 60);
  const int burst = one_of(0, 0, 0, requests, 2 * requests);
  const std::string limit = fmt::format("match: {{principal: '*'}}, limits: [{{requests: {}, per: {}s{}}}]{}",
                                        requests, per_s, burst > 0 ? fmt::format(", burst: {}", burst) : "",
                                        burst > 0 ? "" : one_of("", ", algorithm: sliding_window"));
  const char* admission = one_of("optimistic", "strict");
  BanRules rules{.span = seconds(burst > 0 ? per_s * burst / requests : per_s),
                 .hit_time = Duration(seconds(per_s)) / requests,
                 .counts_failures = random.chance(0.5)};
  if (rules.counts_failures)
    rules.text = fmt::format("{{name: a, {}, ban: 1h, count_statuses: 401{}}}", limit,
                             one_of("", "", ", admission: optimistic", ", count_open: false"));
  else if (random.chance(0.5))
    rules.text = fmt::format("{{name: a, {}, admission: {}, ban: 1h}}", limit, admission);
  else
    rules.text = fmt::format(
        "{{name: a, {}, admission: {}}}, {{name: b, match: {{principal: '*'}}, limits: [{{requests: {}, "
        "per: {}s}}], count_denied: all, ban: 1h}}",
        limit, admission, 2 * requests, per_s);
  return rules;
}

/// Lets it happen to node 0 now. Returns how long it lasts.
Duration let_happen(Mishap mishap, const BanRules& rules, EdgeCluster& cluster) {
  const Instant began = cluster.now();
  const Duration drawn = milliseconds(100 + cluster.random().below(5000));
  switch (mishap) {
    case Mishap::crash:
      cluster.kill(0);
      return milliseconds(250);  // until strict limits go on without it
    case Mishap::pause:
      cluster.pause(0, began + drawn);
      return drawn;
    case Mishap::restart:
      cluster.stop(0);
      cluster.start(0);
      REQUIRE(cluster.reaches(0, EngineState::ready));
      return cluster.now() - began;
    case Mishap::lone_start:
      cluster.stop(0);
      for (NodeIndex peer = 1; peer < cluster.nodes_count(); ++peer) cluster.cut_both(0, peer);
      cluster.start(0);
      cluster.pass(seconds(2) + drawn);
      cluster.network().heal();
      return cluster.now() - began;
    case Mishap::full_table:
      for (int i = 0; i < 3000; ++i, cluster.pass(milliseconds(1)))
        cluster.send(i % cluster.nodes_count(), {{.key = "principal", .value = std::to_string(i)}}, {},
                     [](const CountedDecision&) {});
      REQUIRE(cluster.engine(0).counts().counters_refused > 0);
      return {};
    case Mishap::skew:
      return rules.span / 10;  // it has been there from the start
  }
  return {};
}

void run_clients(std::uint64_t seed) {
  Random random(seed);
  const BanRules rules = draw_ban_rules(random);
  const auto mishap = static_cast<Mishap>(seed % mishap_names.size());
  const std::size_t nodes = random.chance(0.05) ? 13 : 2 + random.below(4);
  INFO(fmt::format("seed {}, {} nodes, {}: {}", seed, nodes, mishap_names.at(seed % mishap_names.size()),
                   rules.text));
  SimulationOptions options = written_options(seed, nodes, rules.text);
  options.engine.counters_max = 400;
  EdgeCluster cluster(options);
  if (mishap == Mishap::skew) {
    const auto permitted = milliseconds(options.rules.span_ms_smallest() / 10);
    cluster.set_clock_skew(0, random.chance(0.5) ? permitted : -permitted);
  }
  settle(cluster);

  const Instant begins_at = cluster.now() + random.jittered(rules.span, 0.9);
  const Instant ends_at = begins_at + seconds(20) + 2 * rules.span;
  // Good requests are free under `count_statuses`. At most four are open, which is 80 % of the least limit.
  const Duration interval =
      rules.counts_failures ? random.jittered(milliseconds(200), 0.9) : rules.hit_time * 5 / 4;
  std::list<Client> honest;
  for (const Instant from : {cluster.now(), begins_at + seconds(1)})
    for (const std::optional<NodeIndex> home : std::vector<std::optional<NodeIndex>>{0, 1, std::nullopt})
      honest.emplace_back(
          cluster, Client::Habits{fmt::format("honest {}", honest.size()), interval, 3 * interval, 200, home},
          from + random.jittered(interval / 2, 1.0), ends_at);
  const Client offender(cluster, {"offender", rules.hit_time / (4 * nodes), milliseconds(50), 401},
                        begins_at + random.jittered(seconds(1), 1.0), ends_at);
  cluster.run_until(begins_at);
  const Duration lasts = let_happen(mishap, rules, cluster);
  cluster.run_until(ends_at + seconds(1));

  REQUIRE(cluster.failure() == "");
  CHECK(offender.was_banned);
  for (const Client& client : honest) {
    INFO(fmt::format("{}: {} passed, {} denied; the fault lasts {} ms", client.habits().name, client.passed,
                     client.denied, lasts / milliseconds(1)));
    CHECK_FALSE(client.was_banned);
    CHECK(client.longest_wait / milliseconds(1) <= (2 * lasts + seconds(1)) / milliseconds(1));
    if (mishap == Mishap::skew)  // it has not ended
      CHECK(50 * client.denied <= client.passed);
    else
      CHECK(client.denied_at < ends_at - seconds(2));
    CHECK(client.passed > 0);
  }
}

TEST_SUITE("sim.clients") {
  TEST_CASE(
      "a client at 80 % is never banned or sent away for long, and a flood or a guesser is always banned") {
    const auto [first, last] = seeds_from("CLIENT_SEEDS", "1:120");
    for (std::uint64_t seed = first; seed <= last; ++seed) run_clients(seed);
  }

  TEST_CASE("good requests at a node whose window begins early take no room at the others") {
    for (const std::uint64_t seed : {30137, 30425}) run_clients(seed);
  }

  TEST_CASE("a node that starts alone, or wakes from a pause, empties no bucket and still enforces it") {
    for (const bool is_paused : {false, true}) {
      for (const std::string admission : {"optimistic", "strict"}) {
        EdgeCluster cluster(written_options(
            1, 3,
            "{name: a, match: {principal: '*'}, limits: [{requests: 10, per: 1s, burst: 100}], admission: " +
                admission + "}"));
        settle(cluster);
        const Client client(cluster, {.name = "a", .interval = milliseconds(125), .home = 1}, cluster.now(),
                            cluster.now() + seconds(15));
        if (is_paused) {
          cluster.pause(0, cluster.now() + seconds(15));
        } else {
          cluster.stop(0);
          for (const NodeIndex peer : {1, 2}) cluster.cut_both(0, peer);
          cluster.start(0);
        }
        cluster.pass(seconds(15));
        CHECK(cluster.burst({0}, 1, "a") == 1);
        CHECK(cluster.burst({0}, 300, "flood") == 100);
        cluster.network().heal();
        REQUIRE(cluster.run_until([&] { return cluster.engine(0).counts().nodes_count == 3; },
                                  cluster.now() + seconds(5)));
        cluster.pass(milliseconds(500));
        CHECK(cluster.burst({1}, 95, "a") == 95);
        CHECK(cluster.burst({1}, 100, "flood") < 70);
      }
    }
  }

  TEST_CASE("workers on all nodes get turns at a strict bucket, with the clock skew that the manual allows") {
    for (const int burst : {1, 40}) {
      for (const int skew_ms : {0, 5, 25 * burst, -25 * burst}) {
        CAPTURE(burst);
        CAPTURE(skew_ms);
        EdgeCluster cluster(
            written_options(1, 3,
                            fmt::format("{{name: a, match: {{}}, admission: strict, when_isolated: deny, "
                                        "limits: [{{requests: 4, per: 1s, burst: {}}}]}}",
                                        burst)));
        cluster.set_clock_skew(0, milliseconds(skew_ms));
        settle(cluster);
        std::array<int, 3> turns{};
        std::function<void(NodeIndex)> work = [&](NodeIndex node) {
          cluster.send(node, {{.key = "vendor", .value = "acme"}}, {},
                       [&, node](const CountedDecision& decision) {
                         if (decision.allowed) ++turns.at(node);
                         const std::uint64_t sleep_ms =
                             decision.allowed ? cluster.random().below(400) : decision.tightest->reset_ms;
                         cluster.at(cluster.now() + milliseconds(sleep_ms), [&, node] { work(node); });
                       });
        };
        for (NodeIndex worker = 0; worker < 9; ++worker) work(worker % 3);
        cluster.pass(seconds(120));
        CHECK(std::ranges::min(turns) >= 80);  // half of an equal share
        CHECK(turns[0] + turns[1] + turns[2] >= 430);
      }
    }
  }
}

}  // namespace
}  // namespace starling::sim
