// When may a node become ready, when has it handed its records on, and what does a wrong clock do to them?
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>
#include <set>

#include "rack.hpp"
#include "wire/header.hpp"

namespace starling::rack {
namespace {

/// Draws events, and judges each start by what the machines really hold.
class DrawnStarts {
 public:
  struct Tally {
    int ready = 0;
    int held = 0;
    int too_early = 0;
    int too_late = 0;
  };

  explicit DrawnStarts(std::uint64_t seed) : random_(seed) { rack_.unlisted_timeout = has_dns_ ? 25s : 0s; }

  Tally live() {
    for (int event = 0; event < 40; ++event) {
      draw(random_.below(Rack::size));
      for (auto steps = 1 + random_.below(random_.chance(0.5) ? 50 : 600); steps > 0; --steps) {
        for (std::size_t i = 0; i < Rack::size; ++i) resolve(i);
        rack_.run(20ms);
        // A count can reach a ready node and release a starting one in the same step. So what the ready nodes
        // hold is noted before any start is judged.
        for (const bool was_ready : {true, false})
          for (std::size_t i = 0; i < Rack::size; ++i)
            if (runs_[i].was_ready == was_ready) judge(i);
      }
    }
    return tally_;
  }

 private:
  struct Run {
    Instant in_dns_until{};
    Instant next_lookup{};
    std::map<std::size_t, Instant> lists_since;
    std::uint64_t ring = 0;
    std::map<std::size_t, Instant> refused_until;
    std::map<std::size_t, Instant> asks_until;
    Instant due{};  // without a guard, as in 0.6.0
    Instant holds_since = never;
    Instant holder_seen_at{};
    Instant records_seen_at{};
    Instant lacked_copy_at{};
    bool was_ready = false;
    bool was_held = false;
    bool is_late = false;
  };

  void draw(std::size_t index) {
    Machine& at = rack_.machines[index];
    Run& run = runs_[index];
    if (random_.chance(0.15)) ring_ = random_.below(4);
    if (!at.engine) {
      rack_.start(at, ring_);
      run = {.in_dns_until = never, .ring = ring_, .due = rack_.now + (has_dns_ ? 25s : 0s) + 2s};
      return;
    }
    const std::uint64_t event = random_.below(has_records_ ? 7 : 4);
    if (event < 4) {  // two stops, an eviction, and a dead machine, which DNS goes on listing
      event < 2 ? rack_.begin_stop(at) : at.engine.reset();
      at.is_silent = event == 3 || has_dns_;
      run.in_dns_until = rack_.now + (event == 3 ? 300s : 6s);
    } else if (event == 4 && has_plans_ && at.is(EngineState::ready)) {
      rack_.set_plan(at, 5);
    } else {
      rack_.call(at, *customers_.insert(fmt::format("c{}", customers_.size())).first);
    }
  }

  void resolve(std::size_t index) {
    Machine& at = rack_.machines[index];
    Run& run = runs_[index];
    if (!at.engine || rack_.now < run.next_lookup) return;
    run.next_lookup = rack_.now + (at.engine->waits_for_dns() ? 1s : 5s);
    if (rack_.now >= cached_until_) {
      cached_until_ = rack_.now + cache_lasts_;
      for (std::size_t i = 0; i < Rack::size; ++i)
        cached_[i] = !has_dns_ || rack_.now < runs_[i].in_dns_until;
    }
    std::vector<Endpoint> listed;
    for (std::size_t i = 0; i < Rack::size; ++i) {
      if (cached_[i]) {
        listed.push_back(rack_.machines[i].address);
        run.lists_since.try_emplace(i, rack_.now);
        run.asks_until[i] = rack_.now + 60s;
      } else {
        run.lists_since.erase(i);
      }
    }
    if (cached_[index]) run.due = std::min(run.due, rack_.now + 2s);
    at.engine->on_resolved(listed, rack_.now, at);
  }

  bool is_empty(Machine& at) {
    return rack_.plan(at) == 0 &&
           std::ranges::none_of(kept_, [&](const auto& each) { return rack_.call(at, each, 0) > 0; });
  }

  bool has_budgets(Machine& at) {
    return per_ != "1h" &&
           std::ranges::any_of(customers_, [&](const auto& each) { return rack_.call(at, each, 0) > 0; });
  }

  /// The row of a bill can arrive before its count. Budgets are no copy of another node's records.
  bool has_rows_of_peer(Machine& at, const Run& own) {
    const bool lacks_no_records = rack_.now > own.records_seen_at + 15500ms;
    return (at.engine->lifecycle().has_records() || (lacks_no_records && has_budgets(at))) &&
           std::ranges::any_of(at.engine->peers(rack_.now), [&](const PeerView& peer) {
             const Run& run = runs_.at(peer.heartbeat.address.bytes[15]);
             return peer.state == "alive" && run.was_ready && run.holds_since != never;
           });
  }

  void judge(std::size_t index) {
    Machine& at = rack_.machines[index];
    Run& run = runs_[index];
    if (at.is(EngineState::left)) at.engine.reset();
    if (!at.engine) return;
    if (!run.was_ready && !at.is(EngineState::leaving)) judge_start(at, run);
    const bool holds = at.engine->lifecycle().has_records() || has_budgets(at);
    if (!holds || (!run.was_ready && is_empty(at))) return;
    run.holds_since = std::min(run.holds_since, rack_.now);
    if (per_ == "1h") return;  // such counts are not worth a wait
    for (const std::string& each : customers_)
      if (run.was_ready && !kept_.contains(each) && rack_.call(at, each, 0) > 0) kept_.insert(each);
  }

  /// Returns when the join must end that begins after the last refusal. A refusal counts for 15 s, unless
  /// that neighbor becomes a peer. A neighbor that has refused is asked for a minute after its last listing.
  Instant follow_refusals(const Machine& at, Run& run) {
    if (run.ring != 0) return {};
    for (const auto& [index, asks_until] : run.asks_until) {
      const bool is_asked = run.lists_since.contains(index) ||
                            (run.refused_until[index] != Instant{} && rack_.now < asks_until);
      if (!is_asked) continue;
      const Run& neighbor = runs_[index];
      if (&neighbor == &run || !rack_.machines[index].engine) continue;
      Instant& until = run.refused_until[index];
      const bool reads_plain = neighbor.ring == 0 || neighbor.ring == 3;
      if (!neighbor.lists_since.contains(at.address.address.bytes[15])) {
        if (reads_plain) until = rack_.now + 15s;
      } else if (neighbor.ring == 0) {
        until = std::min(until, rack_.now + 500ms);
      }
    }
    Instant last{};
    for (const auto& [index, until] : run.refused_until) last = std::max(last, until);
    return last + 2s;
  }

  /// A refusal does not tell of budgets, and any ready peer ends the wait (protocol/README.md, "Operations").
  bool may_overlook_budgets(const Machine& at, const Run& run, std::size_t holder) const {
    const auto refusal = run.refused_until.find(holder);
    if (refusal == run.refused_until.end() || refusal->second <= rack_.now) return false;
    if (rack_.machines[holder].engine->lifecycle().has_records()) return false;
    return std::ranges::any_of(at.engine->peers(rack_.now), [&](const PeerView& peer) {
      return peer.state == "alive" && runs_.at(peer.heartbeat.address.bytes[15]).was_ready;
    });
  }

  void judge_start(Machine& at, Run& run) {
    const Instant now = rack_.now;
    const Instant due = std::max(run.due, follow_refusals(at, run));
    bool could_know = false;
    for (const auto& [index, since] : run.lists_since) {
      const Instant holds_since = runs_[index].holds_since;
      if (&runs_[index] == &run || !rack_.machines[index].engine || holds_since == never) continue;
      run.holder_seen_at = now;
      if (rack_.machines[index].engine->lifecycle().has_records()) run.records_seen_at = now;
      if (may_overlook_budgets(at, run, index)) continue;
      // The first question takes a round trip, and later ones are up to 5.5 s apart.
      could_know = could_know ||
                   (runs_[index].was_ready && now > (holds_since < since ? since + 100ms : holds_since + 6s));
    }
    if (at.is(EngineState::ready)) {
      run.was_ready = true;
      ++tally_.ready;
      tally_.too_early += could_know && is_empty(at) && !has_rows_of_peer(at, run) ? 1 : 0;
      return;
    }
    // A node that reads plain packets can get stray counts from a holder that is no peer. They are no copy.
    if (!has_rows_of_peer(at, run)) run.lacked_copy_at = now;
    // In 0.6.0 too, a transfer from a peer may stall for 5 s.
    if (now < due + (at.engine->sizes().peers > 0 ? 5200ms : 200ms)) return;
    // A holder that has fallen silent may only pause, so its last word counts for 15 s.
    if (now < run.holder_seen_at + 15500ms && std::max(run.holds_since, run.lacked_copy_at) > now - 6s)
      tally_.held += std::exchange(run.was_held, true) ? 0 : 1;
    else
      tally_.too_late += std::exchange(run.is_late, true) ? 0 : 1;
  }

  Random random_;
  std::string_view per_ = std::array{"month", "month", "1d", "1d", "1h"}.at(random_.below(5));
  bool has_plans_ = per_ == "month" || random_.chance(0.4);
  Rack rack_{per_};
  bool has_dns_ = random_.chance(0.7);
  bool has_records_ = random_.chance(0.7);
  Duration cache_lasts_ = random_.chance(0.5) ? 30s : 0s;
  std::uint64_t ring_ = random_.below(4);
  std::array<Run, Rack::size> runs_;
  std::array<bool, Rack::size> cached_{};
  Instant cached_until_{};
  std::set<std::string> customers_;
  std::set<std::string> kept_;  // those that a ready node has had
  Tally tally_;
};

}  // namespace

TEST_SUITE("sim.starts") {
  TEST_CASE(
      "an empty node waits beside a holder that it lists, or until it is listed, and for nothing else") {
    DrawnStarts::Tally all;
    for_each_start_seed(200, [&](std::uint64_t seed) {
      const DrawnStarts::Tally tally = DrawnStarts(seed).live();
      CHECK(tally.too_early == 0);
      CHECK(tally.too_late == 0);
      all.ready += tally.ready;
      all.held += tally.held;
    });
    MESSAGE(all.ready, " nodes became ready, and ", all.held, " had to wait");
  }

  TEST_CASE("a count that reaches a ready peer and a starting node at once is no early start") {
    CHECK(DrawnStarts(1074).live().too_early == 0);
  }

  TEST_CASE("an empty ready peer ends the wait for a neighbor that refuses, and has only budgets") {
    CHECK(DrawnStarts(717).live().too_early == 0);
  }

  TEST_CASE("a node waits while the port for counts is closed, also if it answers checks meanwhile") {
    for (const bool has_plan : {false, true}) {
      Rack rack;
      Machine& old = rack.machines[0];
      Machine& young = rack.machines[1];
      rack.start_cluster(1);
      has_plan ? rack.set_plan(old, 5) : (void)rack.call(old, "a");
      young.drops_counts = true;
      rack.start(young);
      rack.call(young, "b");
      rack.meet();
      rack.run(60s);
      CHECK(young.is(EngineState::joining));
      young.drops_counts = false;
      rack.run(5s);
      CHECK(young.is(EngineState::ready));
      CHECK(rack.plan(young) + rack.call(young, "a", 0) == (has_plan ? 5 : 1));
    }
  }

  TEST_CASE("a budget of a day or more holds a node with other keys back, until its window ends") {
    for (const std::string_view per : {"1d", "1month", "23h"}) {
      INFO(std::string(per));
      Rack rack(per);
      Machine& old = rack.machines[0];
      Machine& young = rack.machines[1];
      rack.start_cluster(1);
      rack.call(old, "a");
      rack.start(young, 1);
      rack.call(young, "b");
      rack.meet();
      rack.run(60s);
      CHECK(young.is(per == "23h" ? EngineState::ready : EngineState::joining));
      CHECK(old.engine->lifecycle().guard().has_waiter(rack.now) == (per != "23h"));
      CHECK_FALSE(old.engine->lifecycle().has_records());

      old.clock_error = young.clock_error = std::chrono::days(31);
      rack.run(16s);
      CHECK(young.is(EngineState::ready));
    }
  }

  TEST_CASE("budgets from a file or a peer end the wait for other budgets, but not for records") {
    for (const bool has_plan : {false, true})
      for (const bool has_disk : {false, true}) {
        INFO("plan: ", has_plan, ", disk: ", has_disk);
        Rack rack("1d");
        Machine& stranger = rack.machines[2];
        rack.start_cluster(has_disk ? 1 : 2);
        rack.start(stranger, 2);
        rack.meet();
        rack.call(rack.machines[0], "a");
        has_plan ? rack.set_plan(stranger, 5) : (void)rack.call(stranger, "b");
        rack.run(2s);
        rack.restart(rack.machines[0], has_disk);
        CHECK(rack.call(rack.machines[0], "a", 0) == 1);
        CHECK(rack.machines[0].is(has_plan ? EngineState::joining : EngineState::ready));
      }
  }

  TEST_CASE("a node waits for budgets while the port for counts is closed") {
    Rack rack("1d");
    Machine& young = rack.machines[1];
    rack.start_cluster(1);
    rack.call(rack.machines[0], "a");
    young.drops_counts = true;
    rack.start(young);
    rack.call(young, "b");
    rack.meet();
    rack.run(60s);
    CHECK(young.is(EngineState::joining));
    young.drops_counts = false;
    rack.run(5s);
    CHECK(young.is(EngineState::ready));
    CHECK(rack.call(young, "a", 0) == 1);
  }

  TEST_CASE("budgets keep no node with a wrong clock unready") {
    for (const int days : {400, -400}) {
      Rack rack("1d");
      rack.start_cluster(2);
      rack.call(rack.machines[0], "a");
      rack.restart(rack.machines[1], false, std::chrono::days(days));
      CHECK(rack.machines[1].is(EngineState::ready));
    }
  }

  TEST_CASE("a running peer is not told of budgets") {
    Rack rack("1d");
    Machine& holder = rack.machines[0];
    rack.start_cluster(2);
    rack.call(holder, "a");
    std::set<wire::Records> told;
    for (int step = 0; step < 200; ++step) {
      holder.engine->on_tick(rack.now, rack.wall(holder), holder);
      for (const Machine::Packet& packet : holder.sent)
        if (packet.to == rack.machines[1].address)
          told.insert(wire::Header::read(packet.bytes).value().records);
      rack.run(20ms);
    }
    CHECK(told == std::set{wire::Records::none});
  }

  TEST_CASE("only a holder answers, with 16 bytes, 1,000 times a second, and nobody answers that") {
    Rack rack;
    Machine& holder = rack.machines[0];
    Machine& young = rack.machines[1];
    rack.start_cluster(1);
    rack.start(young, 1);
    young.engine->on_resolved(std::array{holder.address}, rack.now, young);
    young.engine->on_tick(rack.now, rack.wall(young), young);
    Machine::Packet question = young.sent.at(0);
    rack.carry(young, question);
    CHECK(holder.sent.empty());
    rack.set_plan(holder, 5);
    for (int i = 0; i < 3000; ++i) rack.carry(young, question);
    REQUIRE(holder.sent.size() == 1000);
    question.bytes = std::exchange(holder.sent, {}).front().bytes;
    CHECK(question.bytes.size() == 16);
    rack.now += 1s;
    for (const std::uint64_t ring : {0, 1}) {
      holder.engine->replace_keys(ring_of(ring));
      rack.carry(young, question);
      CHECK(holder.sent.empty());
      CHECK(holder.is(EngineState::ready));
      CHECK(holder.engine->peers(rack.now).empty());
    }
  }

  TEST_CASE("an older node with other keys counts as a holder") {
    Rack rack;
    Machine& young = rack.machines[1];
    rack.start(young, 1);
    rack.machines[0].is_silent = true;
    young.engine->on_resolved(std::array{rack.machines[0].address}, rack.now, young);
    wire::Encoder encoder(KeyedHash("starling").cluster_tag());
    rack.machines[0].send(Port::heartbeat, young.address,
                          encoder.encode(wire::Heartbeat{.sender = OriginId{9}}));
    rack.run(14s);
    CHECK(young.is(EngineState::joining));
    rack.run(2s);
    CHECK(young.is(EngineState::ready));
  }

  TEST_CASE("a peer that leaves too is no successor, and one that has everything is enough") {
    for (const std::size_t stopped_count : {1, 2, 3}) {
      Rack rack;
      rack.start_cluster(3);
      rack.machines[2].drops_counts = stopped_count < 3;
      rack.call(rack.machines[0], "a");
      rack.run(10s);
      for (std::size_t i = 0; i < stopped_count; ++i) rack.begin_stop(rack.machines[i]);
      rack.run(6s);
      for (std::size_t i = 0; i < stopped_count; ++i)
        CHECK(rack.machines[i].engine->lifecycle().has_successor() == (stopped_count == 1));
    }
  }

  TEST_CASE("one wrong clock changes no other bill or plan, also after a rolling restart") {
    for (const int days : {400, 20, -400})
      for (const std::string_view how : {"jumps", "starts empty", "starts with its disk"})
        for (const std::size_t count : {2, 3}) {
          INFO(days, " days, ", std::string(how), ", nodes: ", count);
          Rack rack;
          rack.start_cluster(count);
          Machine& wrong = rack.machines[count - 1];
          Machine& right = rack.machines[0];
          rack.set_plan(right, 5);
          rack.set_plan(right, 50, rack.wall(right) + 48h);
          rack.call(right, "a", 100);
          rack.call(wrong, "a", 20);
          if (how != "jumps") rack.restart(wrong, how != "starts empty", std::chrono::days(days));
          wrong.clock_error = std::chrono::days(days);
          rack.call(right, "b", 3);
          rack.run(12s);
          CHECK(!rack.billed(wrong));
          wrong.clock_error = {};
          rack.run(20s);
          CHECK(rack.billed(wrong).value_or(123) == 123);
          CHECK(rack.billed(right) == 123);
          CHECK(rack.call(wrong, "a", 0) + rack.call(wrong, "b", 0) == 123);
          for (std::size_t i = 0; i < count; ++i) rack.restart(rack.machines[i]);
          for (std::size_t i = 0; i < count; ++i) {
            CHECK(rack.billed(rack.machines[i]) == 123);
            CHECK(rack.plan(rack.machines[i]) == 50);
          }
        }
  }

  TEST_CASE("a single node says so when its wrong clock has dropped the bill, and not otherwise") {
    for (const int days : {1, 400, -400}) {
      Rack rack;
      rack.start_cluster(1);
      Machine& node = rack.machines[0];
      rack.call(node, "a");
      for (const int error : {days, 0}) {
        node.clock_error = std::chrono::days(error);
        rack.run(12s);
      }
      CHECK(rack.billed(node) == (days == 400 ? std::nullopt : std::optional<Hits>(1)));
    }
  }
}

}  // namespace starling::rack
