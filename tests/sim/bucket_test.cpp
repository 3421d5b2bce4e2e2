// Token buckets in clusters, judged by a GCRA that sees every hit at once.
#include <doctest/doctest.h>

#include "edge_cluster.hpp"
#include "sim/arrivals.hpp"
#include "sim/true_bucket.hpp"

namespace starling::sim {
namespace {

constexpr Limit thousand_a_second{.requests = 1000, .window_s = 1, .burst = 1000};

SimulationOptions bucket_options(std::size_t nodes, const Limit& limit,
                                 Admission admission = Admission::optimistic, std::uint64_t seed = 1) {
  SimulationOptions options = small_cluster(seed, nodes, 1, 1);
  options.check_every_step = false;
  Rule& rule = options.rules.rules[0];
  rule.limits = {limit};
  rule.admission = admission;
  if (admission == Admission::strict) rule.when_isolated = WhenIsolated::deny;
  return options;
}

struct BucketCluster : EdgeCluster {
  explicit BucketCluster(const SimulationOptions& options)
      : EdgeCluster(options), bucket(options.rules.rules[0].limits[0].bucket()), passed_at(options.nodes) {
    settle(*this);
  }

  WallTime true_wall() const { return wall(0) - clock_skew(0); }
  void count(NodeIndex node, Hits hits) {
    passed += hits;
    passed_at[node] += hits;
    truth.take(hits, true_wall());
    excess = std::max(excess, -truth.left(true_wall()));
  }
  void ask(NodeIndex node, Hits hits = 1) {
    if (!is_up(node) || engine(node).state() >= EngineState::leaving) return;
    send(node, {caller}, {.hits = hits}, [this, node, hits](const CountedDecision& decision) {
      if (!decision.allowed) ++denied;
      if (decision.allowed) count(node, hits);
      if (decision.allowed && on_passed) on_passed(decision);
    });
  }
  /// At random moments and nodes, `times` as many requests as the rate has hits.
  void load(double times, Duration time, Hits cost_max = 1) {
    const Instant end = now() + time;
    Arrivals arrivals({.nodes = nodes_count(),
                       .per_second = times * static_cast<double>(bucket.rate) / bucket.per_s,
                       .window = seconds(1),
                       .begin = now(),
                       .seed = random().next()});
    for (auto next = arrivals.next(); next.at < end; next = arrivals.next()) {
      run_until(next.at);
      ask(next.node, 1 + random().below(cost_max));
    }
    run_until(end);
  }
  void report(NodeIndex node, Hits hits, bool is_refund = false) {
    const Descriptor descriptor{.entries = std::span(&caller, 1), .hits = hits, .is_refund = is_refund};
    offer(node, {.descriptors = std::span(&descriptor, 1), .is_report = true}, [](const CountedDecision&) {});
  }
  /// What the node now knows about this moment: the level, and the milliseconds until it changes the answer.
  std::pair<Hits, std::uint64_t> level(NodeIndex node, WallTime at) {
    const Descriptor descriptor{.entries = std::span(&caller, 1)};
    const auto views = engine(node).admin().counters({.descriptors = std::span(&descriptor, 1)}, at);
    return views.empty() ? std::pair<Hits, std::uint64_t>(0, 1) : std::pair(views[0].used, views[0].reset_ms);
  }

  static constexpr Entry caller{.key = "principal", .value = "a"};
  Bucket bucket;
  TrueBucket truth{bucket};
  Hits passed = 0;
  Hits denied = 0;
  std::vector<Hits> passed_at;
  double excess = 0;  // the most above burst + rate x time in any interval
  OnDecision on_passed;
};

Limit drawn_bucket_limit(Random& random) {
  for (;;) {
    const Limit limit{.requests = 1 + random.below(Hits{1} << random.below(11)),
                      .window_s = random.chance(0.7) ? 1U : 7U,
                      .burst = 1 + random.below(Hits{1} << random.below(10))};
    if (limit.bucket().is_valid() && limit.bucket().fill_ms() < 30'000) return limit;
  }
}

void restart_one(BucketCluster& cluster, bool is_strict, const LinkOptions& link) {
  const NodeIndex node = cluster.random().below(cluster.nodes_count());
  if (!cluster.reaches(node, EngineState::ready)) FAIL("a node does not join");
  if (cluster.random().chance(0.5)) {
    cluster.stop(node);
  } else {
    if (is_strict) {  // no limit holds for hits that die with their node
      cluster.network().set_options({});
      cluster.pass(milliseconds(1500));
      cluster.network().set_options(link);
    }
    cluster.kill(node);
  }
  cluster.start(node);
}

void run_drawn_bucket(std::uint64_t seed) {
  CAPTURE(seed);
  Random random(seed);
  const bool is_strict = seed % 2 == 0;
  const Limit limit = drawn_bucket_limit(random);
  BucketCluster cluster(bucket_options(3 + random.below(5), limit,
                                       is_strict ? Admission::strict : Admission::optimistic, seed));
  const LinkOptions link{.jitter = milliseconds(random.below(6)),
                         .loss = 0.05 * static_cast<double>(random.below(5)),
                         .duplication = 0.05,
                         .reordering = 0.05};
  cluster.pass(milliseconds(random.below(3000)));
  cluster.network().set_options(link);
  const Hits cost_max = random.chance(0.5) ? 1 : 1 + random.below(limit.burst);
  for (int phase = 0; phase < 6; ++phase) {
    if (random.chance(0.3)) restart_one(cluster, is_strict, link);
    if (random.chance(0.3)) cluster.pass(milliseconds(random.below(3000)));
    for (Hits i = 1 + random.below(2 * limit.burst / cost_max + 8); i > 0; --i)
      cluster.ask(random.below(cluster.nodes_count()), 1 + random.below(cost_max));
    cluster.load(0.5 * static_cast<double>(1 + random.below(8)) / static_cast<double>(cost_max),
                 milliseconds(random.below(1500)), cost_max);
    if (!is_strict)
      cluster.report(random.below(cluster.nodes_count()), 1 + random.below(limit.burst), random.chance(0.5));
  }
  // About the end of the load, because any two nodes agree on a bucket that has become full again.
  const WallTime end = cluster.true_wall();
  cluster.network().set_options({});
  const auto agree = [&] {
    return std::ranges::all_of(
        cluster.all(), [&](NodeIndex node) { return cluster.level(node, end) == cluster.level(0, end); });
  };
  cluster.pass(milliseconds(600));
  CHECK(cluster.run_until(agree, cluster.now() + seconds(5), milliseconds(50)));
  CHECK(cluster.passed > 0);
  if (is_strict) CHECK(cluster.excess == 0);
}

TEST_SUITE("sim.bucket") {
  TEST_CASE("steady load gets burst + rate x time within 1 %, and no denial below the rate") {
    for (const std::size_t nodes : {3, 10, 100}) {
      BucketCluster cluster(bucket_options(nodes, thousand_a_second));
      for (const double times : {0.8, 2.0, 10.0}) {
        cluster.passed = 0;
        cluster.load(times, seconds(3));
        INFO(nodes, " nodes at ", times, " times the rate");
        if (times < 1)
          CHECK(cluster.denied == 0);
        else
          CHECK(std::abs(static_cast<double>(cluster.passed) - 4000) <= 40);
        cluster.pass(seconds(2));
      }
    }
  }

  TEST_CASE("hits that were held back take little of the next burst") {
    BucketCluster cluster(bucket_options(10, thousand_a_second));
    cluster.load(0.8, milliseconds(3100));
    const double due = static_cast<double>(cluster.passed) + cluster.truth.left(cluster.true_wall()) + 200;
    cluster.load(20, milliseconds(200));
    CHECK(std::abs(due - static_cast<double>(cluster.passed)) < 1000.0 / 16);
  }

  TEST_CASE("a fast clock starves no node") {
    for (const std::size_t nodes : {3, 10, 100}) {
      for (const int ahead_ms : {1, 50}) {
        INFO(nodes, " nodes, ", ahead_ms, " ms");
        BucketCluster cluster(bucket_options(nodes, thousand_a_second));
        cluster.set_clock_skew(0, milliseconds(ahead_ms));
        cluster.load(100, milliseconds(500));
        cluster.passed_at.assign(nodes, 0);
        cluster.load(100, seconds(1));
        CHECK(std::ranges::min(cluster.passed_at) >= 1000 / nodes / 4);
      }
    }
  }

  TEST_CASE("costs that are reported later do not feed turns") {
    BucketCluster cluster(bucket_options(3, {.requests = 100'000, .window_s = 60, .burst = 100'000}));
    cluster.on_passed = [&](const CountedDecision&) {
      cluster.at(cluster.now() + seconds(8), [&] {
        const Hits cost = 300 + cluster.random().below(2401);
        cluster.report(cluster.random().below(3), cost);
        cluster.count(0, cost);
      });
    };
    cluster.load(10.0 / 1500, seconds(3600));
    CHECK(static_cast<double>(cluster.passed) == doctest::Approx(6'100'000).epsilon(0.03));
  }

  TEST_CASE("a node that decides before it has the counts does not charge them again") {
    BucketCluster cluster(bucket_options(10, {.requests = 100, .window_s = 1, .burst = 100}));
    for (const NodeIndex node : cluster.all()) {
      cluster.load(10, milliseconds(1190));
      cluster.kill(node);
      for (const NodeIndex peer : cluster.all())
        cluster.network().clog(peer, node, cluster.now() + milliseconds(100));
      cluster.start(node);
    }
    CHECK(static_cast<double>(cluster.passed) == doctest::Approx(1290).epsilon(0.02));
  }

  TEST_CASE("strict: a hit that arrives without its floor counts in full") {
    struct LostDeltas final : Simulation::Tap {
      Address from;
      bool on_sent(const Simulation::Datagram& datagram) override {
        return datagram.from.address == from && datagram.to == 0 &&
               datagram.bytes[5] == static_cast<std::byte>(wire::Kind::delta);
      }
    };
    BucketCluster cluster(bucket_options(4, {.requests = 5, .window_s = 1, .burst = 3}, Admission::strict));
    const auto tap = std::make_shared<LostDeltas>();
    tap->from = cluster.heartbeat_endpoint(1).address;
    cluster.add_tap(tap);
    cluster.network().set_options({.jitter = milliseconds(5), .reordering = 0.2});
    for (int volley = 0; volley < 500; ++volley) {
      for (const NodeIndex node : cluster.all()) cluster.ask(node);
      cluster.pass(milliseconds(4100));
    }
    CHECK(cluster.excess == 0);
    CHECK(cluster.passed >= 1500);
  }

  TEST_CASE("strict: volleys get exactly the burst, and steady load the rate") {
    BucketCluster small(bucket_options(10, {.requests = 1, .window_s = 1, .burst = 10}, Admission::strict));
    for (int volley = 0; volley < 10; ++volley, small.pass(seconds(11)))
      CHECK(small.burst(small.all(), 10, "a") == 10);
    BucketCluster large(bucket_options(10, thousand_a_second, Admission::strict));
    large.load(0.8, seconds(3));
    large.pass(seconds(2));
    CHECK(large.denied == 0);
    large.passed = 0;
    large.load(10, seconds(3));
    CHECK(large.passed >= 3960);
    CHECK(large.excess == 0);
  }

  TEST_CASE(
      "hits that wait under watchers deny nothing early, and add at most an eighth of the burst and one") {
    const auto [first, last] = chosen_seeds(24);
    for (std::uint64_t seed = first; seed <= last; ++seed) {
      Random random(seed);
      const Limit limit{.requests = 2 + random.below(60), .window_s = 1, .burst = 5 + random.below(100)};
      BucketCluster cluster(bucket_options(seed % 8 == 0 ? 30 : 12, limit, Admission::optimistic, seed));
      INFO(fmt::format("seed {}: {} a second, burst {}", seed, limit.requests, limit.burst));
      cluster.pass(seconds(1));
      const auto ask = [&](NodeIndex node) {
        const Hits denied = cluster.denied;
        cluster.ask(node);
        if (cluster.denied > denied) CHECK(cluster.truth.left(cluster.true_wall()) < 1);
        return cluster.denied == denied;
      };
      for (int round = 0; round < 4; ++round, cluster.pass(milliseconds(limit.span_ms() * 3 / 2))) {
        for (std::uint64_t left = 1 + random.below(12); left > 0; --left) {
          ask(random.below(cluster.nodes_count()));
          cluster.pass(milliseconds(5 + random.below(round % 2 == 0 ? 20 : 150)));
        }
        const NodeIndex node = random.below(cluster.nodes_count());
        const Duration gap = milliseconds(random.chance(0.3) ? 0 : 5);
        while (ask(node)) cluster.pass(gap);
      }
      CHECK(cluster.excess <= static_cast<double>(limit.burst) / 8 + 1);
    }
  }

  TEST_CASE("in a large cluster, a caller's only request costs no packet for each peer") {
    for (const bool is_strict : {false, true}) {
      BucketCluster cluster(is_strict
                                ? bucket_options(14, {.requests = 40, .window_s = 60}, Admission::strict)
                                : bucket_options(14, {.requests = 10, .window_s = 1, .burst = 20}));
      cluster.pass(seconds(3));
      const std::uint64_t before = cluster.datagrams_sent(Port::sync);
      for (int i = 0; i < 1000; ++i, cluster.pass(milliseconds(2)))
        REQUIRE(cluster.call(0, std::to_string(i)));
      CHECK(cluster.datagrams_sent(Port::sync) - before < 4000);
    }
  }

  TEST_CASE("in a large cluster, waiting hits of buckets go with the next urgent packet") {
    BucketCluster cluster(bucket_options(14, {.requests = 1, .window_s = 1, .burst = 20}));
    cluster.pass(seconds(3));
    REQUIRE(cluster.call(0, "rare"));
    cluster.pass(milliseconds(2));
    REQUIRE(viewed(cluster, 1, "rare") == 0);
    for (int i = 0; i < 10; ++i) REQUIRE(cluster.call(0, "busy"));
    cluster.pass(milliseconds(2));
    CHECK(viewed(cluster, 1, "rare") == 1);
  }

  TEST_CASE("the nodes give out places in one queue") {
    BucketCluster cluster(bucket_options(5, {.requests = 10, .window_s = 1, .burst = 1, .delay_ms = 1000}));
    std::vector<std::uint64_t> places;
    for (std::uint64_t i = 0; i < 20; ++i, cluster.pass(milliseconds(2)))
      cluster.send(i % 5, {BucketCluster::caller}, {.delay_ms_max = 5000},
                   [&](const CountedDecision& decision) {
                     if (decision.allowed) places.push_back(2 * i + decision.delay_ms);
                   });
    CHECK(places == std::vector<std::uint64_t>{0, 100, 200, 300, 400, 500, 600, 700, 800, 900, 1000});
  }

  TEST_CASE("parallel guesses get the limit and one ban, and right logins pass, under loss") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      CAPTURE(seed);
      SimulationOptions options =
          bucket_options(5, {.requests = 5, .window_s = 600, .burst = seed % 2 * 5}, Admission::strict, seed);
      Rule& rule = options.rules.rules[0];
      rule.ban_s = {600, 3600};
      rule.count_statuses = {401};
      rule.lease_s = 60;
      EdgeCluster cluster(options);
      settle(cluster);
      cluster.network().set_options({.jitter = milliseconds(2), .loss = 0.05});
      for (int i = 0; i < 100; ++i) {
        const auto lease = cluster.call(cluster.random().below(5), "good");
        REQUIRE(lease);
        cluster.offer(cluster.random().below(5), {.lease = lease.value_or(""), .status = 200},
                      [](const CountedDecision&) {});
      }
      std::vector<std::string> leases;
      for (NodeIndex i = 0; i < 60; ++i)
        cluster.send(i % 5, {{.key = "principal", .value = "bad"}}, {}, [&](const CountedDecision& decision) {
          if (decision.allowed) leases.emplace_back(decision.lease);
          CHECK_FALSE(decision.has_banned);
        });
      cluster.pass(milliseconds(600));
      CHECK(leases.size() == 5);
      for (const std::string& lease : leases)
        cluster.offer(cluster.random().below(5), {.lease = lease, .status = 401},
                      [](const CountedDecision&) {});
      cluster.pass(milliseconds(600));
      CHECK(cluster.burst({0}, 1, "bad") == 0);
      for (const NodeIndex node : cluster.all())
        cluster.send(node, {{.key = "principal", .value = "bad"}}, {}, [](const CountedDecision& decision) {
          CHECK(decision.tightest->denial == Denial::banned);
          CHECK(decision.tightest->reset_ms <= 600'000);
        });
    }
  }

  TEST_CASE("drawn runs end at one level, and strict ones never exceed the bucket") {
    const auto [first, last] = chosen_seeds(400);
    for (std::uint64_t seed = first; seed <= last; ++seed) run_drawn_bucket(seed);
  }
}

}  // namespace
}  // namespace starling::sim
