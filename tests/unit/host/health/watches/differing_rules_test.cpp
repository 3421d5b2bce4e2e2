/// Peers with other rules on a virtual clock.
#include "health/watches/differing_rules.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

namespace starling {
namespace {

using std::chrono::seconds;

constexpr Instant begun{std::chrono::hours(5)};

PeerView peer(std::uint64_t rules, std::string_view state = "alive") {
  PeerView view;
  view.state = state;
  view.rules_digest = rules;
  return view;
}

TEST_SUITE("health.differing_rules") {
  TEST_CASE("dead nodes and addresses without an answer have no other rules") {
    CHECK(has_other_rules(peer(2), 1));
    CHECK(has_other_rules(peer(2, "suspect"), 1));
    CHECK_FALSE(has_other_rules(peer(1), 1));
    CHECK_FALSE(has_other_rules(peer(2, "dead"), 1));
    CHECK_FALSE(has_other_rules(peer(2, "left"), 1));
    CHECK_FALSE(has_other_rules(peer(0, "candidate"), 1));
  }

  TEST_CASE("it lasts from the first look at which any peer differs to the first at which none does") {
    DifferingRules rules;
    const std::vector<PeerView> same{peer(1), peer(0, "candidate")};
    const std::vector<PeerView> different{peer(1), peer(2)};
    rules.look(same, 1, begun);
    CHECK_FALSE(rules.lasted(begun));
    rules.look(different, 1, begun);
    rules.look(different, 1, begun + seconds(1));
    CHECK(rules.lasted(begun + seconds(5)) == seconds(5));
    rules.look(same, 1, begun + seconds(6));
    CHECK_FALSE(rules.lasted(begun + seconds(6)));
    rules.look(same, 2, begun + seconds(7));  // now it is this node that has other rules
    CHECK(rules.lasted(begun + seconds(7)) == seconds(0));
  }
}

}  // namespace
}  // namespace starling
