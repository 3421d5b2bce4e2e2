// One ordinary fault must not hurt a client that keeps the rules, nor spare one that breaks them.
#include "clients.hpp"

#include <doctest/doctest.h>

#include <list>

namespace starling::sim {
namespace {

enum class Mishap : std::uint8_t {
  crash,
  pause,
  restart,
  lone_start,
  full_table,
  skew,
  partition,
  raised_limit,
  lowered_limit,
  batches
};
constexpr std::array mishap_names{"crash", "pause",     "restart",      "lone start",    "full table",
                                  "skew",  "partition", "raised limit", "lowered limit", "batches"};

struct BanRules {
  std::string text;
  Duration span{};      // the window, or the time in which the bucket fills
  Duration hit_time{};  // between two requests at exactly the rate of the limit
  bool counts_failures = false;
};

/// The same random numbers give the same rules, with all limits multiplied by `factor`.
BanRules draw_ban_rules(Random& random, bool must_slide, int factor = 1) {
  const auto one_of = [&](auto... choices) {
    return std::array{choices...}[random.below(sizeof...(choices))];
  };
  const int requests = factor * one_of(5, 10, 30, 100);
  const int per_s = one_of(1, 2, 10, 60);
  const int burst = must_slide ? 0 : one_of(0, 0, 0, requests, 2 * requests);
  const bool slides = must_slide || (burst == 0 && one_of(false, true));
  const std::string limit = fmt::format("match: {{principal: '*'}}, limits: [{{requests: {}, per: {}s{}}}]{}",
                                        requests, per_s, burst > 0 ? fmt::format(", burst: {}", burst) : "",
                                        slides ? ", algorithm: sliding_window" : "");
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

/// Gives the rules to one node after the other within 12 s, by reloads or by restarts. The heavy clients
/// follow the first node that has them.
void roll_out(const BanRules& rules, std::list<Client>& heavy, EdgeCluster& cluster) {
  const bool restarts = cluster.random().chance(0.5);
  for (const NodeIndex node : cluster.all()) {
    if (restarts) cluster.stop(node);
    cluster.replace_rules(node, written_options(1, 1, rules.text).rules);
    if (restarts) cluster.start(node);
    REQUIRE(cluster.reaches(node, EngineState::ready));
    for (Client& client : heavy) client.set_interval(rules.hit_time * 5 / 4);
    cluster.pass(milliseconds(cluster.random().below(12'000 / cluster.nodes_count())));
  }
}

/// Leaves at least two nodes on each side.
void split_for(Duration time, EdgeCluster& cluster) {
  const NodeIndex border = 2 + cluster.random().below(cluster.nodes_count() - 3);
  for (NodeIndex one = 0; one < border; ++one)
    for (NodeIndex other = border; other < cluster.nodes_count(); ++other) cluster.cut_both(one, other);
  cluster.pass(time);
  cluster.network().heal();
}

/// Lets it happen now, to node 0 or to all. `rules` are those that apply afterwards. Returns how long it
/// lasts.
Duration let_happen(Mishap mishap, const BanRules& rules, std::list<Client>& heavy, EdgeCluster& cluster) {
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
    case Mishap::partition:
      split_for(drawn + cluster.random().jittered(rules.span * 3 / 2, 1.0), cluster);
      return cluster.now() - began;
    case Mishap::raised_limit:
    case Mishap::lowered_limit:
      roll_out(rules, heavy, cluster);
      return cluster.now() - began;
    case Mishap::batches:
      break;
  }
  return {};
}

/// Clients that use 80 % of the newest limit, also with failures. They may be denied for a whole window.
std::list<Client> heavy_clients(Mishap mishap, const BanRules& rules, Instant until, EdgeCluster& cluster) {
  std::list<Client> clients;
  if (mishap < Mishap::partition) return clients;
  for (const char* name : {"heavy 0", "heavy 1", "heavy 2"}) {
    Client::Habits habits{name, rules.hit_time * 5 / 4, milliseconds(50), 401};
    if (mishap == Mishap::batches) {
      habits.batch = static_cast<int>(rules.span / habits.interval);
      habits.interval = rules.span + habits.service_time;
    }
    clients.emplace_back(cluster, habits, cluster.now() + cluster.random().jittered(rules.span / 2, 1.0),
                         until);
  }
  return clients;
}

void run_clients(std::uint64_t seed, Mishap mishap) {
  Random random(seed);
  Random same(seed);
  const BanRules rules = draw_ban_rules(random, mishap == Mishap::batches);
  const bool is_edit = mishap == Mishap::raised_limit || mishap == Mishap::lowered_limit;
  const BanRules higher =
      is_edit ? draw_ban_rules(same, false, 2 + static_cast<int>(random.below(9))) : rules;
  const BanRules& before = mishap == Mishap::lowered_limit ? higher : rules;
  const BanRules& after = mishap == Mishap::raised_limit ? higher : rules;
  const std::size_t nodes_min = mishap == Mishap::partition ? 4 : 2;
  const std::size_t nodes = random.chance(0.05) ? 13 : nodes_min + random.below(4);
  INFO(fmt::format("seed {}, {} nodes, {}: {}", seed, nodes,
                   mishap_names.at(static_cast<std::size_t>(mishap)),
                   is_edit ? before.text + " becomes " + after.text : rules.text));
  SimulationOptions options = written_options(seed, nodes, before.text);
  options.engine.counters_max = 400;
  EdgeCluster cluster(options);
  if (mishap == Mishap::skew) {
    const auto permitted = milliseconds(options.rules.span_ms_smallest() / 10);
    cluster.set_clock_skew(0, random.chance(0.5) ? permitted : -permitted);
  }
  settle(cluster);

  const Instant begins_at = cluster.now() + random.jittered(rules.span, 0.9);
  const Instant ends_at = begins_at + seconds(20) + (mishap == Mishap::partition ? 5 : 2) * rules.span;
  // Good requests are free under `count_statuses`. At most four are open, which is 80 % of the least limit.
  const Duration interval =
      rules.counts_failures ? random.jittered(milliseconds(200), 0.9) : rules.hit_time * 5 / 4;
  std::list<Client> honest;
  for (const Instant from : {cluster.now(), begins_at + seconds(1)})
    for (const std::optional<NodeIndex> home : std::vector<std::optional<NodeIndex>>{0, 1, std::nullopt})
      honest.emplace_back(
          cluster, Client::Habits{fmt::format("honest {}", honest.size()), interval, 3 * interval, 200, home},
          from + random.jittered(interval / 2, 1.0), ends_at);
  const Client offender(cluster, {"offender", after.hit_time / (4 * nodes), milliseconds(50), 401},
                        begins_at + random.jittered(seconds(1), 1.0), ends_at);
  std::list<Client> heavy = heavy_clients(mishap, before, ends_at, cluster);
  cluster.run_until(begins_at);
  const Duration lasts = let_happen(mishap, after, heavy, cluster);
  cluster.run_until(ends_at + seconds(1));

  REQUIRE(cluster.failure() == "");
  CHECK(offender.was_banned);
  CHECK(std::ranges::none_of(heavy, &Client::was_banned));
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
    const auto [first, last] = chosen_seeds(200);
    for (std::uint64_t seed = first; seed <= last; ++seed)
      run_clients(seed, static_cast<Mishap>(seed % mishap_names.size()));
  }

  TEST_CASE("a guesser is banned although a sliding window or a bucket always leaves it open requests") {
    run_clients(900114, Mishap::full_table);
    run_clients(900839, Mishap::batches);
    for (const std::uint64_t seed : {2107, 900197, 900437}) run_clients(seed, Mishap::raised_limit);
  }

  TEST_CASE("good requests at a node whose window begins early take no room at the others") {
    for (const std::uint64_t seed : {30137, 30425}) run_clients(seed, Mishap::skew);
  }

  TEST_CASE(
      "while nodes have different rules for hours, each bans a flood, and none a user of the higher limit") {
    const auto limit_of = [](int requests) {
      return written_options(
          1, 3,
          fmt::format("{{name: a, match: {{principal: '*'}}, limits: [{{requests: {}, per: 1m}}], ban: 1h}}",
                      requests));
    };
    EdgeCluster cluster(limit_of(10));
    settle(cluster);
    cluster.replace_rules(0, limit_of(100).rules);
    for (const int flood_count : {210, 120}) {
      for (int i = 0; i < 80; ++i) REQUIRE(cluster.call(0, "ann"));
      cluster.pass(milliseconds(5));  // less than the time to the next regular heartbeat
      CHECK(cluster.burst({1, 2}, 3, "ann") == 0);
      CHECK(cluster.call(0, "ann"));
      for (const NodeIndex node : cluster.all()) {
        const std::uint64_t bans_count = cluster.engine(node).counts().bans.begun;
        cluster.burst({node}, flood_count, std::to_string(node));
        CHECK(cluster.engine(node).counts().bans.begun == bans_count + 1);
      }
      cluster.pass(std::chrono::hours(2));
    }
  }

  TEST_CASE("hits without an outcome deny as `in_flight` only while their requests can be open") {
    const std::string plain = "{name: a, match: {principal: '*'}, limits: [{requests: 3, per: month}]";
    const std::string billed = plain + ", count_statuses: 2xx, lease: 10s}";
    for (const bool is_edit : {false, true}) {
      CAPTURE(is_edit);
      EdgeCluster cluster(written_options(1, 3, is_edit ? plain + "}" : billed));
      const auto all_deny_as = [&](Denial denial) {
        for (const NodeIndex node : {1, 2}) {
          LimitStatus told;
          cluster.send(node, {{.key = "principal", .value = "ann"}}, {},
                       [&](const CountedDecision& decision) { told = *decision.tightest; });
          cluster.pass(seconds(1));
          CHECK(told.denial == denial);
          CHECK((told.reset_ms > 86'400'000) == (denial == Denial::limit));
        }
      };
      settle(cluster);
      CHECK(cluster.burst({0}, 2, "ann") == 2);
      cluster.pass(seconds(1));
      cluster.kill(0);
      for (const NodeIndex node : {1, 2}) cluster.replace_rules(node, written_options(1, 3, billed).rules);
      cluster.pass(seconds(20));
      const std::string lease = cluster.call(1, "ann").value_or("");
      cluster.pass(seconds(5));
      all_deny_as(Denial::in_flight);
      cluster.offer(1, {.lease = lease, .status = 200}, [](const CountedDecision&) {});
      cluster.pass(seconds(5));
      all_deny_as(Denial::limit);
    }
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
