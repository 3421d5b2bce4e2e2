/// Slots of `at_once` that follow their calls: renewals, restarts of nodes, and what an operator sees and
/// ends. Real engines decide, and this file plays the gateways.
#include <algorithm>
#include <deque>
#include <string>

#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

const Entry alice{.key = "principal", .value = "alice"};
const Descriptor of_alice{.entries = std::span(&alice, 1)};
const Request about_alice{.descriptors = std::span(&of_alice, 1), .hits = 0};

class Pool : public EdgeCluster {
 public:
  struct Call {
    NodeIndex node = 0;  ///< that its gateway asks
    bool renews = true;
    bool is_denied = false;
    std::string lease;

    bool has_begun() const { return !lease.empty(); }
  };

  /// `keys`: those of a rule for each principal.
  Pool(std::size_t nodes, const std::string& keys) : EdgeCluster(written_options(1, nodes, rule_of(keys))) {
    settle(*this);
    pass(seconds(5));
  }
  static std::string rule_of(const std::string& keys) {
    return "{name: gpu, match: {principal: '*'}, " + keys + "}";
  }

  /// The request waits in the queue, if the rule has one.
  Call& arrive(NodeIndex node, bool renews = true) {
    Call& call = calls_.emplace_back(Call{.node = node, .renews = renews});
    ask(call, new_ticket);
    pass(milliseconds(100));
    return call;
  }
  Call& begin(NodeIndex node, bool renews = true) {
    Call& call = arrive(node, renews);
    REQUIRE(call.has_begun());
    return call;
  }
  LeaseEnd end(Call& call, NodeIndex node, Hits tokens = 0) {
    call.renews = false;
    return end_call(node, call.lease, {.unit = LimitUnit::tokens, .hits = tokens});
  }

  /// The running calls, if all nodes that are up count the same number.
  Hits running() {
    std::vector<Hits> seen;
    for (NodeIndex node = 0; node < nodes_count(); ++node)
      if (is_up(node)) seen.push_back(view_of(node, LimitKind::at_once).running);
    REQUIRE(std::ranges::min(seen) == std::ranges::max(seen));
    return seen.front();
  }
  CounterView view_of(NodeIndex node, LimitKind kind) {
    const std::vector<CounterView> views = engine(node).admin().counters(about_alice, wall(node));
    const auto found = std::ranges::find(views, kind, &CounterView::kind);
    return found == views.end() ? CounterView{} : *found;
  }
  CallTotals totals(NodeIndex node) { return engine(node).counts().calls; }

 private:
  void ask(Call& call, std::uint64_t ticket) {
    if (!is_up(call.node)) return at(now() + milliseconds(250), [this, &call, ticket] { ask(call, ticket); });
    send(call.node, {alice}, {.delay_ms_max = 60'000, .ticket = ticket, .renews = call.renews},
         [this, &call](const CountedDecision& decision) { on_answer(call, decision); });
  }
  void on_answer(Call& call, const CountedDecision& decision) {
    if (decision.ticket != 0)
      return at(now() + milliseconds(decision.delay_ms),
                [this, &call, ticket = decision.ticket] { ask(call, ticket); });
    call.is_denied = !decision.allowed;
    call.lease = decision.lease;
    if (decision.awaits_renewals) renew_later(call);
  }
  void renew_later(Call& call) {
    at(now() + seconds(2), [this, &call] {
      if (!call.renews || renew_call(call.node, call.lease).value_or(true)) renew_later(call);
    });
  }

  std::deque<Call> calls_;
};

}  // namespace

TEST_SUITE("sim.slots") {
  TEST_CASE("a renewed call keeps its slot beyond its lease, and loses it 10 s after the last renewal") {
    Pool pool(3, "at_once: 1, lease: 2s");
    Pool::Call& call = pool.begin(0);
    for (int second = 0; second < 40; ++second) {
      pool.pass(seconds(1));
      REQUIRE(pool.running() == 1);
    }
    CHECK(pool.arrive(1).is_denied);
    CHECK(pool.engine(0).counts().calls_open == 1);

    call.renews = false;
    pool.pass(seconds(5));  // with a short lease, the windows of its slot can end before it lapses
    CHECK(pool.running() == 1);
    pool.pass(seconds(7));
    CHECK(pool.running() == 0);
    CHECK(pool.totals(0).lapsed == 1);
    CHECK(pool.totals(0).expired == 0);
    CHECK(pool.engine(0).counts().calls_open == 0);
  }

  TEST_CASE(
      "a lost gateway's slot comes back long before its lease is over, and another's call keeps its own") {
    Pool pool(3, "at_once: 2, lease: 10m");
    pool.begin(1);
    pool.begin(0).renews = false;
    pool.pass(seconds(9));
    CHECK(pool.running() == 2);
    pool.pass(seconds(3));
    CHECK(pool.running() == 1);
  }

  TEST_CASE("a gateway that promises nothing keeps its slot for the lease, and cannot renew") {
    Pool pool(2, "at_once: 1, lease: 1m");
    const Pool::Call& call = pool.begin(0, false);
    CHECK(pool.renew_call(0, call.lease) == false);
    pool.pass(seconds(59));
    CHECK(pool.running() == 1);
    pool.pass(seconds(2));
    CHECK(pool.running() == 0);
    CHECK(pool.totals(0).expired == 1);
  }

  TEST_CASE("a slot moves with its renewals, also between wrong clocks, and its cost counts once") {
    Pool pool(3, "at_once: 2, lease: 10m, limits: [{tokens: 1000, per: 1h}], expected_cost: 10");
    pool.set_clock_skew(1, milliseconds(2500));
    Pool::Call& call = pool.begin(0);
    for (NodeIndex move = 1; move <= 24; ++move) {
      call.node = move % 3;
      pool.pass(seconds(2));
      REQUIRE(pool.running() == 1);
      const auto slots = pool.view_of(0, LimitKind::at_once).slots;
      REQUIRE(slots.size() == 1);
      CHECK(slots.front().origin == pool.engine(call.node).origin());
    }

    // Neither node holds the slot.
    CHECK(pool.end(call, 1, 70) == LeaseEnd::ended);
    CHECK(pool.end(call, 2, 70) == LeaseEnd::ended);
    pool.pass(milliseconds(100));
    CHECK(pool.running() == 0);
    for (NodeIndex node = 0; node < 3; ++node) {
      CHECK(pool.view_of(node, LimitKind::fixed).used == 70);
      CHECK(pool.renew_call(node, call.lease) == false);
      CHECK(pool.totals(node).lapsed == 0);
    }
  }

  TEST_CASE("a report at the lender frees a slot that has moved at once") {
    Pool pool(2, "at_once: 100, lease: 10m");
    Pool::Call& call = pool.begin(0);
    call.node = 1;
    pool.pass(seconds(3));
    pool.end(call, 0);
    pool.pass(milliseconds(10));
    CHECK(pool.running() == 0);
  }

  TEST_CASE("a gateway that wakes after a stall gets its slot counted again, and its cost counts once") {
    Pool pool(3, "at_once: 1, lease: 10m, limits: [{tokens: 1000, per: 1h}]");
    Pool::Call& call = pool.begin(0);
    call.renews = false;
    pool.pass(seconds(20));
    Pool::Call& other = pool.begin(1);

    call.renews = true;
    pool.pass(seconds(3));
    CHECK(pool.running() == 2);

    for (NodeIndex node = 0; node < 3; ++node) pool.end(call, node, 70);
    pool.end(other, 1, 5);
    pool.pass(seconds(1));
    CHECK(pool.running() == 0);
    CHECK(pool.view_of(2, LimitKind::fixed).used == 75);
  }

  TEST_CASE("a node that has stood still frees no slot for the renewals that it has missed") {
    Pool pool(1, "at_once: 1, lease: 10m");
    pool.begin(0);
    pool.pause(0, pool.now() + milliseconds(14'500));
    pool.pass(seconds(15));
    CHECK(pool.running() == 1);
    CHECK(pool.totals(0).lapsed == 0);
  }

  TEST_CASE("no waiting request begins beside the calls of a node that restarts") {
    std::size_t nodes = 3;
    bool is_killed = false;
    SUBCASE("in order") {}
    SUBCASE("killed") {
      is_killed = true;
    }
    SUBCASE("alone") {
      nodes = 1;
    }
    Pool pool(nodes, "at_once: 2, lease: 10m, queue: 1m");
    Pool::Call& first = pool.begin(0);
    pool.begin(0);
    const Pool::Call& here = pool.arrive(0);
    const Pool::Call& there = pool.arrive(nodes - 1);

    is_killed ? pool.kill(0) : pool.stop(0);
    pool.pass(milliseconds(4500));
    pool.start(0);
    pool.pass(seconds(20));
    CHECK_FALSE(here.has_begun());
    CHECK_FALSE(there.has_begun());
    CHECK(pool.running() == 2);

    pool.end(first, 0);
    pool.pass(seconds(1));
    CHECK(here.has_begun() != there.has_begun());
  }

  TEST_CASE("the slots of a node that has gone delay a request for 10 s at most, and never deny it") {
    const auto waited_under = [](const std::string& queue) {
      Pool pool(2, "at_once: 1, lease: 10m, queue: " + queue);
      pool.begin(0).renews = false;
      pool.stop(0);
      const Instant arrived_at = pool.now();
      const Pool::Call& call = pool.arrive(1);
      REQUIRE(pool.run_until([&] { return call.has_begun(); }, arrived_at + seconds(20)));
      return std::chrono::round<seconds>(pool.now() - arrived_at);
    };
    CHECK(waited_under("30s") == seconds(10));
    CHECK(waited_under("3s") == seconds(2));
  }

  TEST_CASE("the oldest request gets a free slot, also if a younger one waits at another node") {
    Pool pool(3, "at_once: 1, lease: 10m, queue: 1m");
    Pool::Call* running = &pool.begin(0);
    for (NodeIndex trial = 0; trial < 10; ++trial) {
      Pool::Call& older = pool.arrive(trial % 3);
      pool.pass(milliseconds(1000 + 53 * trial));
      Pool::Call& younger = pool.arrive((trial + 1) % 3);
      pool.pass(seconds(1));

      pool.end(*running, younger.node);
      pool.pass(milliseconds(500));
      REQUIRE(older.has_begun());
      pool.end(older, older.node);
      pool.pass(seconds(1));
      REQUIRE(younger.has_begun());
      running = &younger;
    }
  }

  TEST_CASE("after an edit of `lease`, a node that starts later counts a call that it takes up") {
    Pool pool(2, "at_once: 1, lease: 10m");
    pool.begin(0);
    const RuleSet edited = written_options(1, 2, Pool::rule_of("at_once: 1, lease: 1m")).rules;
    for (NodeIndex node = 0; node < 2; ++node) pool.replace_rules(node, edited);

    pool.stop(0);
    pool.start(0);
    pool.pass(seconds(5));
    CHECK(pool.running() == 1);
    CHECK(pool.arrive(0).is_denied);
  }

  TEST_CASE("each node tells who holds the slots, and the age of the oldest call that is not renewed") {
    Pool pool(3, "at_once: 9, lease: 10m");
    const auto held_by = [&](NodeIndex holder) {
      const auto slots = pool.view_of(2, LimitKind::at_once).slots;
      const auto found = std::ranges::find(slots, pool.engine(holder).origin(), &CounterView::Slots::origin);
      REQUIRE(found != slots.end());
      return std::pair(found->calls, found->oldest_ms.value_or(0) / 1000);
    };
    using CallsAndAge = std::pair<Hits, std::uint64_t>;
    pool.begin(1);
    Pool::Call& oldest = pool.begin(0, false);
    pool.pass(seconds(5));
    CHECK(held_by(0) == CallsAndAge(1, 0));

    Pool::Call& second = pool.begin(0, false);
    pool.pass(seconds(20));
    CHECK(held_by(0) == CallsAndAge(2, 25));
    CHECK(held_by(1) == CallsAndAge(1, 0));

    pool.end(oldest, 1);
    pool.begin(0, false);
    CHECK(held_by(0) == CallsAndAge(2, 20));

    pool.end(second, 0);
    pool.pass(seconds(1));
    CHECK(held_by(0) == CallsAndAge(1, 0));
    pool.pass(seconds(11));
    CHECK(held_by(0) == CallsAndAge(1, 12));
  }

  TEST_CASE("a reset at any node ends the calls that nobody renews, and their costs still count") {
    Pool pool(3, "at_once: 3, lease: 10m, limits: [{tokens: 1000, per: 1h}], expected_cost: 10");
    Pool::Call& lost = pool.begin(0, false);
    pool.begin(2, false);
    pool.begin(1);

    CHECK(pool.engine(2).admin().end_calls(about_alice, "gpu", pool.now(), pool.wall(2)) == true);
    pool.pass(seconds(1));
    CHECK(pool.running() == 1);
    CHECK(pool.view_of(1, LimitKind::fixed).running == 1);

    // The late report frees no second slot.
    pool.begin(0, false);
    CHECK(pool.end(lost, 0, 70) == LeaseEnd::ended);
    pool.pass(seconds(1));
    CHECK(pool.running() == 2);
    CHECK(pool.view_of(1, LimitKind::fixed).used == 70);
    CHECK(pool.totals(0).expired == 0);
  }

  TEST_CASE("a reset that a node hears late ends no call that began after it") {
    Pool pool(2, "at_once: 3, lease: 10m");
    pool.begin(0, false);
    pool.network().set_options({.loss = 1});
    CHECK(pool.engine(1).admin().end_calls(about_alice, "gpu", pool.now(), pool.wall(1)) == true);
    pool.pass(seconds(1));
    pool.begin(0, false);

    pool.network().set_options({});
    pool.pass(seconds(5));
    CHECK(pool.running() == 1);
  }
}

}  // namespace starling::sim
