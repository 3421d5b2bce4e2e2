#include "gossip/succession.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

using wire::Bequest;
using wire::Heirship;

constexpr OriginId heir{1};
constexpr OriginId peer{2};
constexpr Bequest right{.origin = OriginId{9}, .version = Version{50}, .turn = 3};

bool always(const Bequest&) {
  return true;
}

TEST_SUITE("gossip.succession") {
  TEST_CASE("a node that joins continues an origin if it has all of its counts") {
    Succession succession(heir);
    CHECK(succession.heirship() == Heirship::wants);
    succession.take(right);
    succession.decide(always);
    CHECK(succession.heirship() == Heirship::knows);
    CHECK(succession.continued() == right);
    CHECK(succession.spare_count() == 0);

    Succession incomplete(heir);
    incomplete.take(right);
    incomplete.decide([](const Bequest&) { return false; });
    CHECK_FALSE(incomplete.continued());
    CHECK(incomplete.spare_count() == 1);  // for another node
  }

  TEST_CASE("a right is given to one peer, and never comes back by a repeated message") {
    Succession succession(heir);
    succession.decide(always);
    succession.take(right);
    succession.on_heirship(peer, Heirship::wants);
    succession.on_heirship(OriginId{3}, Heirship::wants);
    const std::vector<Bequest> given = succession.hand_over(peer);
    REQUIRE(given.size() == 1);
    CHECK(given[0].turn > right.turn);
    CHECK(succession.hand_over(peer) == given);  // until it has arrived
    CHECK(succession.hand_over(OriginId{3}).empty());
    succession.take(right);
    CHECK(succession.spare_count() == 0);
    succession.on_heirship(peer, Heirship::knows);
    CHECK(succession.hand_over(peer).empty());
    CHECK(succession.end(std::nullopt).empty());
  }

  TEST_CASE("a node leaves behind the origin under which it has counted, and what it has kept for others") {
    Succession succession(heir);
    succession.take(right);
    succession.decide(always);
    succession.take({.origin = OriginId{8}, .version = Version{1}, .turn = 1});
    const std::vector<Bequest> left = succession.end(Version{70});
    REQUIRE(left.size() == 2);
    CHECK(left[1] == Bequest{.origin = right.origin, .version = Version{70}, .turn = right.turn + 1});

    Succession first(heir);
    first.decide(always);
    CHECK(first.end(Version{5}) == std::vector{Bequest{.origin = heir, .version = Version{5}, .turn = 1}});
    Succession idle(heir);
    CHECK(idle.end(std::nullopt).empty());
  }

  TEST_CASE("nobody inherits from itself") {
    Succession succession(heir);
    succession.take({.origin = heir, .version = Version{5}, .turn = 1});
    succession.take({});
    CHECK(succession.spare_count() == 0);
  }
}

}  // namespace
}  // namespace starling
