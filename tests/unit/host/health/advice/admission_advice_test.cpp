#include "health/advice/admission_advice.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace starling {
namespace {

NodeStatus one_of_two(Admission admission, Hits limit) {
  RuleSet rules = RuleSet::built_in();
  rules.rules[0].admission = admission;
  rules.rules[0].limits[0].requests = limit;
  NodeStatus status;
  status.admission = admission_facts(rules, std::chrono::milliseconds(500));
  status.peers.emplace_back().state = "alive";
  return status;
}

std::string admission_codes(const NodeStatus& status) {
  AdviceList list;
  advise_on_admission(status, list);
  std::string codes;
  for (const Advice& item : std::move(list).sorted()) codes.append(item.code).append(";");
  return codes;
}

TEST_SUITE("health.admission_advice") {
  TEST_CASE("an old peer and a far one matter only with a strict rule") {
    for (const Admission admission : {Admission::optimistic, Admission::strict}) {
      NodeStatus status = one_of_two(admission, 5);
      status.peers[0].rtt_us = 125'000;
      CHECK(admission_codes(status).empty());
      status.peers[0].rtt_us = 126'000;
      status.older_peer = "old";
      CHECK(admission_codes(status) ==
            (admission == Admission::strict ? "not_yet_strict;strict_wait_short;" : ""));
    }
  }

  TEST_CASE("a strict rule says when it lacks a node, or has nothing to prove") {
    RuleSet rules = RuleSet::built_in();
    Rule& rule = rules.rules[0];
    rule.admission = Admission::strict;
    const auto codes = [&](std::uint32_t known_count) {
      NodeStatus status;
      status.admission = admission_facts(rules, std::chrono::milliseconds(500));
      status.counts.known_count = known_count;
      return admission_codes(status);
    };
    CHECK(codes(2).empty());
    rule.when_isolated = WhenIsolated::deny;
    CHECK(codes(2) == "strict_needs_all;");
    rule.expected_cost = 5;
    CHECK(codes(1) == "strict_without_effect;");
    rule.at_once = 2;
    CHECK(codes(1).empty());
  }

  TEST_CASE("guarded is off below four hits for each node") {
    CHECK(admission_codes(one_of_two(Admission::guarded, 7)) == "guarded_off;");
    CHECK(admission_codes(one_of_two(Admission::guarded, 8)).empty());
  }

  TEST_CASE("denials without a proof are told by their cause") {
    NodeStatus status = one_of_two(Admission::strict, 5);
    status[Incident::strict_late].recent = 1;
    CHECK(admission_codes(status) == "strict_denied_unproved;");
    status[Incident::strict_crowded].recent = 1;
    CHECK(admission_codes(status) == "strict_denied_unproved;strict_crowded;");
  }
}

}  // namespace
}  // namespace starling
