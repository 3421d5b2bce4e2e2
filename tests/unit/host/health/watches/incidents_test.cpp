/// Incidents on a virtual clock: what is told when, and what is forgotten.
#include "health/watches/incidents.hpp"

#include <doctest/doctest.h>

#include <chrono>

namespace starling {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

Instant at(Duration since_start) {
  return Instant(std::chrono::hours(5)) + since_start;
}

constexpr Incident some = Incident::send_failed;

TEST_SUITE("health.incidents") {
  TEST_CASE("the first is told at once, later ones together when the time is over") {
    Incidents incidents;
    CHECK_FALSE(incidents.due(some, seconds(10), at(seconds(0))));
    incidents.add(some, 1, at(seconds(0)), "first");
    const auto first = incidents.due(some, seconds(10), at(seconds(0)));
    REQUIRE(first);
    CHECK(first->count == 1);
    CHECK(first->detail == "first");
    incidents.add(some, 2, at(seconds(1)), "second");
    incidents.add(some, 3, at(seconds(2)), "third");
    CHECK_FALSE(incidents.due(some, seconds(10), at(seconds(9))));
    const auto rest = incidents.due(some, seconds(10), at(seconds(10)));  // nothing new: the rest is told
    REQUIRE(rest);
    CHECK(rest->count == 5);
    CHECK(rest->detail == "third");
    CHECK_FALSE(incidents.due(some, seconds(10), at(seconds(100))));
    incidents.add(some, 1, at(seconds(101)));
    CHECK(incidents.due(some, seconds(10), at(seconds(101))));
  }

  TEST_CASE("each trouble is told for itself") {
    Incidents incidents;
    incidents.add(Incident::send_failed, 1, at(seconds(0)));
    incidents.add(Incident::accept_failed, 1, at(seconds(0)));
    CHECK(incidents.due(Incident::send_failed, seconds(10), at(seconds(0))));
    CHECK(incidents.due(Incident::accept_failed, seconds(10), at(seconds(0))));
  }

  TEST_CASE("what happened is recent for nine to ten minutes, and counts for ever") {
    Incidents incidents;
    incidents.add(some, 4, at(seconds(30)));
    incidents.add(some, 3, at(minutes(5)));
    CHECK(incidents.view(some, at(minutes(5))).recent == 7);
    CHECK(incidents.view(some, at(minutes(9))).recent == 7);
    CHECK(incidents.view(some, at(minutes(10) + seconds(30))).recent == 3);
    CHECK(incidents.view(some, at(minutes(15))).recent == 0);
    CHECK(incidents.view(some, at(minutes(600))).recent == 0);
    CHECK(incidents.view(some, at(minutes(600))).total == 7);
    incidents.add(some, 1, at(minutes(600)));  // a minute that shares its place with an old one
    CHECK(incidents.view(some, at(minutes(600))).recent == 1);
  }

  TEST_CASE("counts that are kept elsewhere are taken by what they have grown") {
    Incidents incidents;
    incidents.observe(some, 5, at(seconds(0)));
    incidents.observe(some, 5, at(seconds(1)));
    CHECK(incidents.view(some, at(seconds(1))).total == 5);
    incidents.observe(some, 7, at(minutes(20)));
    CHECK(incidents.view(some, at(minutes(20))).recent == 2);
    incidents.observe(some, 1, at(minutes(20)));  // it began anew
    CHECK(incidents.view(some, at(minutes(20))).total == 7);
    incidents.observe(some, 2, at(minutes(20)));
    CHECK(incidents.view(some, at(minutes(20))).total == 8);
  }

  TEST_CASE("a long detail is cut") {
    Incidents incidents;
    incidents.add(some, 1, at(seconds(0)), std::string(10'000, 'x'));
    CHECK(incidents.due(some, seconds(10), at(seconds(0)))->detail.size() == Incidents::detail_bytes_max);
  }
}

}  // namespace
}  // namespace starling
