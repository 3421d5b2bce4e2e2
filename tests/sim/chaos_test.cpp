#include "chaos/chaos.hpp"

#include <doctest/doctest.h>

#include "seeds.hpp"

namespace starling::sim {
namespace {

/// Runs the seeds of a scene. What was checked must not have been nothing.
void run(Scene scene) {
  const auto [first, last] = chosen_seeds(240);
  std::uint64_t runs = 0;
  std::uint64_t agreed_on_something = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    if (scene_of(seed) != scene) continue;
    const ChaosReport report = run_chaos({.seed = seed});
    CHECK_MESSAGE(report.failure.empty(), report.failure);
    CHECK(report.checks > 0);
    ++runs;
    agreed_on_something += report.views_compared > 0 ? 1 : 0;
  }
  CHECK(agreed_on_something * 2 >= runs);
}

}  // namespace

TEST_SUITE("sim.chaos") {
  TEST_CASE("few principals at their limits: true, equal and quiet after whatever went wrong") {
    run(Scene::few);
  }

  TEST_CASE("the same with thousands of counters") {
    run(Scene::crowded);
  }

  TEST_CASE("the same with tables that fill up, but for what was refused") {
    run(Scene::full);
  }

  TEST_CASE("packets that nodes cannot but believe do no harm beyond their windows") {
    run(Scene::forged);
  }

  TEST_CASE("outsiders who replay, change, hold back and make up sealed packets do no harm at all") {
    run(Scene::sealed);
  }

  TEST_CASE("nodes that nobody lists change no count, override or decision") {
    for (const std::uint64_t seed : {1'000'000'001U, 1'000'000'005U, 1'000'000'017U}) {
      REQUIRE(has_unlisted_nodes(seed));
      CHECK(run_chaos({.seed = seed}).failure == "");
    }
  }

  TEST_CASE("nodes that refused different counts of a dead origin soon stop asking each other") {
    for (const std::uint64_t seed : {5'700'332U, 5'700'704U, 80'664U, 90'249U, 90'350U}) {
      const ChaosReport report = run_chaos({.seed = seed});
      CHECK_MESSAGE(report.failure.empty(), report.failure);
    }
  }

  TEST_CASE("counts of the last moment arrive with the last late flush") {
    CHECK(run_chaos({.seed = 80'031}).failure == "");
  }

  TEST_CASE("a refund is told twice in a window that a node with a wrong clock has forgotten") {
    CHECK(run_chaos({.seed = 100'041}).failure == "");
  }

  TEST_CASE("an override expires after hits that are above its limit") {
    for (const std::uint64_t seed : {110'281U, 7'105U}) CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("a peer that answers is alive, although another one has said that it has left") {
    CHECK(run_chaos({.seed = 140'714}).failure == "");
  }

  TEST_CASE("the last late count is in time although an earlier flush was postponed") {
    CHECK(run_chaos({.seed = 160'891}).failure == "");
  }

  TEST_CASE("strict and confirmed rules, buckets and bans keep their promises in all scenes") {
    for (std::uint64_t seed = strict_seed_min; seed < strict_seed_min + 100; ++seed)
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("claims follow a peer that forged heartbeats have moved to another address") {
    for (const std::uint64_t seed : {1'000'002'338U, 1'000'003'368U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("a provisional floor is sent, also if its node writes an ordinary one before the flush") {
    CHECK(run_chaos({.seed = 1'000'330'359}).failure == "");
  }

  TEST_CASE(
      "a lower bar hides no higher one, and a claim leaves room for the slots of a node that has gone") {
    for (const std::uint64_t seed : {2'000'100'570U, 2'000'200'084U, 2'000'100'544U, 2'000'200'019U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("a heartbeat that an outsider sends back hides only a node that has never been heard") {
    CHECK(run_chaos({.seed = 1'000'010'219}).failure == "");
  }

  TEST_CASE("the count of lost peers is renewed when the address of a dead peer changes hands, or changes") {
    for (const std::uint64_t seed : {1'000'020'629U, 1'000'140'105U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("an outsider that keeps peers at a broken address only delays their counts") {
    CHECK(run_chaos({.seed = 1'000'080'094}).failure == "");
  }

  TEST_CASE("nodes may differ about an ended window that a node has evicted before it left") {
    CHECK(run_chaos({.seed = 1'000'138'077}).failure == "");
  }

  TEST_CASE("forged heartbeats from a broken address leave a missing member, and nothing else") {
    CHECK(run_chaos({.seed = 1'000'020'763}).failure == "");
  }

  TEST_CASE("a starting node may wait for records that a forged heartbeat has announced") {
    CHECK(run_chaos({.seed = 1'000'161'493}).failure == "");
  }

  TEST_CASE("the views agree when an attacker no longer keeps a peer at its broken address") {
    CHECK(run_chaos({.seed = 1'000'162'494}).failure == "");
  }

  TEST_CASE("an invented peer may stay silent after the faults") {
    CHECK(run_chaos({.seed = 1'000'100'443}).failure == "");
  }

  TEST_CASE("beside a strict rule, each changed limit may publish the counts of other rules once") {
    CHECK(run_chaos({.seed = 1'000'030'909}).failure == "");
  }

  TEST_CASE("a hit that packet loss or a full table has delayed bans no honest caller") {
    for (const std::uint64_t seed : {1'000'081'799U, 1'000'003'232U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("full tables under strict rules stay within their documented bounds") {
    for (const std::uint64_t seed : {1'000'003'257U, 1'000'003'752U, 1'000'041'339U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("full tables stop asking for the counts of many dead origins") {
    CHECK(run_chaos({.seed = 1'000'132'269}).failure == "");
  }

  TEST_CASE("a call that a jump of the clock has made its node forget frees at most one other slot") {
    CHECK(run_chaos({.seed = 1'000'132'520}).failure == "");
  }

  TEST_CASE("after the faults, requests pass unconfirmed at the egress limit, and until all nodes have met") {
    for (const std::uint64_t seed : {1'000'000'006U, 1'000'000'045U, 1'000'300'700U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("hits that a fast clock has left in the next window let requests wait in vain") {
    CHECK(run_chaos({.seed = 1'000'300'115}).failure == "");
  }

  TEST_CASE("a redirected heartbeat makes a node's own address a missing member for a moment") {
    CHECK(run_chaos({.seed = 1'000'321'634}).failure == "");
  }

  TEST_CASE("a redirected heartbeat can make a node seem to have left, and a join can outlast the faults") {
    for (const std::uint64_t seed : {1'000'321'124U, 1'000'322'991U})
      CHECK(run_chaos({.seed = seed}).failure == "");
  }

  TEST_CASE("a confirmed bucket is exact although a lost delta had its floor") {
    CHECK(run_chaos({.seed = 1'000'300'605}).failure == "");
  }

  TEST_CASE("a peer that has moved to its second address is soon known to be near") {
    CHECK(run_chaos({.seed = 1'000'602'421}).failure == "");
  }

  TEST_CASE("a claim brings the hits of a clock that was far ahead, and their mark is there before them") {
    CHECK(run_chaos({.seed = 1'000'500'880}).failure == "");
  }

  TEST_CASE("a floor whose writer has lacked more hits than the burst can get a caller banned") {
    CHECK(run_chaos({.seed = 1'000'602'056}).failure == "");
  }

  TEST_CASE("a home proves nothing while it lacks counts that it has refused") {
    CHECK(run_chaos({.seed = 1'000'701'037}).failure == "");
  }

  TEST_CASE("a node that has started with a slow clock can exceed a limit by its free part") {
    CHECK(run_chaos({.seed = 1'000'700'656}).failure == "");
  }

  TEST_CASE("a repeated packet may be the first sign of a count that a fast clock has dropped") {
    CHECK(run_chaos({.seed = 1'000'702'431}).failure == "");
  }

  TEST_CASE("an unproven address gets no holdings, also if it is said to be a peer's") {
    CHECK(run_chaos({.seed = 1'000'702'823}).failure == "");
  }

  TEST_CASE("a full table forgets under a fast clock what it has refused") {
    CHECK(run_chaos({.seed = 1'000'801'042}).failure == "");
  }

  TEST_CASE("a late copy of a bucket's hits brings no floor back after all nodes have ended") {
    CHECK(run_chaos({.seed = 1'001'100'169}).failure == "");
  }

  TEST_CASE("a hit that a fast clock has dated in the next window begins no ban") {
    CHECK(run_chaos({.seed = 1'001'101'070}).failure == "");
  }

  TEST_CASE("a node that reads two runs of a peer at once after a pause misses no member") {
    CHECK(run_chaos({.seed = 1'001'300'066}).failure == "");
  }

  TEST_CASE("copies of an answer's last packet do not end the repair of a dead node's counts") {
    CHECK(run_chaos({.seed = 1'001'400'590}).failure == "");
  }

  TEST_CASE("under a low egress limit, a node can lack a dead node's counts for a while") {
    CHECK(run_chaos({.seed = 1'001'400'921}).failure == "");
  }

  TEST_CASE("a bar that is relayed through another region arrives late") {
    CHECK(run_chaos({.seed = 2'002'500'051}).failure == "");
  }

  TEST_CASE("two nodes that wake at once can give a bucket a free hit") {
    CHECK(run_chaos({.seed = 1'000'802'273}).failure == "");
  }

  TEST_CASE("a run is repeated bit for bit by its seed") {
    for (std::uint64_t seed = 41; seed < 41 + scenes_count; ++seed) {
      const ChaosReport once = run_chaos({.seed = seed});
      const ChaosReport again = run_chaos({.seed = seed});
      CHECK(once.trace_hash == again.trace_hash);
      CHECK(once.story == again.story);
      CHECK(once.trace_hash != run_chaos({.seed = seed + scenes_count}).trace_hash);
    }
  }
}

}  // namespace starling::sim
