/// Nine slots behind a `queue`: a batch of 27 workers at one node, beside single users at the others. Real
/// engines decide, and this file plays the gateways. `STARLING_SEEDS=FIRST:LAST` selects other seeds, and
/// `sim_tests -ts=sim.queue -s` prints the figures.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "support.hpp"

namespace starling::sim {
namespace {

class QueueRun {
 public:
  struct Setup {
    std::size_t nodes = 3;
    Duration delay = std::chrono::microseconds(500);  ///< between nodes, one way
    double loss = 0;
  };
  struct Figures {
    std::size_t users_served = 0;
    std::size_t denied = 0;
    Duration user_wait_max{};
    Hits running_max = 0;
    double busy_share = 0;
  };
  static constexpr Hits slots = 9;

  QueueRun(std::uint64_t seed, const Setup& setup)
      : random_(seed), setup_(setup), simulation_(options_of(seed, setup)) {}

  Figures run() {
    settle(simulation_);
    simulation_.run_until(simulation_.now() + seconds(3));
    simulation_.network().set_options({.delay = setup_.delay, .loss = setup_.loss});

    end_ = simulation_.now() + length;
    for (int worker = 0; worker < 27; ++worker) arrive(0);
    for (Instant at = simulation_.now() + seconds(1); at < end_; at += random_.jittered(seconds(1), 1.0))
      simulation_.at(at, [this] { arrive(1 + random_.below(setup_.nodes - 1)); });
    simulation_.run_until(end_ + seconds(40));

    REQUIRE(simulation_.failure() == "");
    REQUIRE(open_count_ == 0);
    figures_.busy_share = static_cast<double>(busy_.count()) / static_cast<double>((slots * length).count());
    return figures_;
  }
  StrictCounts strict_counts(NodeIndex node) { return simulation_.engine(node).counts().strict; }
  std::uint64_t allowed_count(NodeIndex node) { return simulation_.engine(node).counts().allowed; }

 private:
  static constexpr Duration length = seconds(60);

  static SimulationOptions options_of(std::uint64_t seed, const Setup& setup) {
    SimulationOptions options = small_cluster(seed, setup.nodes, 1, 1);
    options.check_every_step = false;
    options.link.delay = setup.delay;
    options.rules.rules = {
        Rule{.name = "gpu", .at_once = slots, .lease_s = 600, .admission = Admission::strict, .queue_s = 30}};
    return options;
  }

  /// Node 0 has the batch.
  void arrive(NodeIndex node) {
    ++open_count_;
    ask(node, simulation_.now(), new_ticket);
  }

  void ask(NodeIndex node, Instant arrived_at, std::uint64_t ticket) {
    const Entry entry{.key = "principal", .value = "somebody"};
    const Descriptor descriptor{.entries = std::span(&entry, 1)};
    simulation_.offer(node,
                      {.descriptors = std::span(&descriptor, 1), .delay_ms_max = 30'000, .ticket = ticket},
                      [=, this](const CountedDecision& decision) { on_answer(node, arrived_at, decision); });
  }

  void on_answer(NodeIndex node, Instant arrived_at, const CountedDecision& decision) {
    const Instant now = simulation_.now();
    if (decision.ticket != 0)
      return simulation_.at(now + milliseconds(decision.delay_ms),
                            [=, this, ticket = decision.ticket] { ask(node, arrived_at, ticket); });
    --open_count_;
    if (!decision.allowed) {
      ++figures_.denied;
      return;
    }

    if (node != 0) {
      ++figures_.users_served;
      figures_.user_wait_max = std::max(figures_.user_wait_max, now - arrived_at);
    }
    figures_.running_max = std::max(figures_.running_max, ++running_count_);

    // A call takes 1 to 2 s. A worker then begins its next one.
    const Instant ends_at = now + seconds(1) + milliseconds(random_.below(1000));
    busy_ += std::min(ends_at, end_) - std::min(now, end_);
    simulation_.at(ends_at, [this, node, lease = std::string(decision.lease)] {
      --running_count_;
      simulation_.offer(node, {.lease = lease}, [](const CountedDecision&) {});
      if (node == 0 && simulation_.now() < end_) arrive(node);
    });
  }

  Random random_;
  Setup setup_;
  Simulation simulation_;
  Instant end_;
  Figures figures_;
  Hits running_count_ = 0;
  std::size_t open_count_ = 0;
  Duration busy_{};
};

void check_queue(const QueueRun::Setup& setup, double busy_share_min, Duration user_wait_max) {
  const auto [first, last] = chosen_seeds(10);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    const QueueRun::Figures figures = QueueRun(seed, setup).run();
    CHECK(figures.denied == 0);
    CHECK(figures.users_served > 40);
    CHECK(figures.running_max == QueueRun::slots);
    CHECK(figures.user_wait_max <= user_wait_max);
    CHECK(figures.busy_share >= busy_share_min);
  }
}

}  // namespace

TEST_SUITE("sim.queue") {
  TEST_CASE("every user is served beside a batch, and the slots are busy but never exceeded") {
    check_queue({}, 0.95, seconds(7));
  }

  TEST_CASE("the same with a tenth of the packets lost") {
    check_queue({.loss = 0.1}, 0.95, seconds(7));
  }

  TEST_CASE("the same on ten nodes") {
    check_queue({.nodes = 10}, 0.95, seconds(7));
  }

  TEST_CASE("with 40 ms between nodes, slots idle during each claim") {
    check_queue({.delay = milliseconds(40)}, 0.85, seconds(8));
  }

  TEST_CASE("asking again counts as no strict decision and no wait") {
    QueueRun run(1, {});
    run.run();
    const StrictCounts counts = run.strict_counts(0);
    CHECK(counts.decided <= run.allowed_count(0) * 2);  // a check and its report
    CHECK(counts.waited <= run.allowed_count(0));
    CHECK(counts.denied_unproved == 0);
  }
}

}  // namespace starling::sim
