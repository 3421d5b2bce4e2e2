#include <doctest/doctest.h>
#include <fmt/format.h>

#include "written_world.hpp"

namespace starling {
namespace {

TEST_SUITE("limiter.lists_and_case") {
  TEST_CASE("the values of a list share a counter in any case, with and without the index of rules") {
    for (const int others_count : {0, 20}) {
      std::string rules =
          "{name: login, match: {path: [/Login, /login/, '/sso/*', '/sso/*/x']}, ignore_case: [path], "
          "limits: [{requests: 9, per: 1h}]}";
      for (int i = 0; i < others_count; ++i)
        rules += fmt::format(
            ", {{name: r{0}, match: {{path: [/A{0}, /b{0}]}}, limits: [{{requests: 1, per: 1h}}]}}", i);
      WrittenWorld world(rules);
      Hits used = 0;
      for (const char* path : {"/login", "/LOGIN", "/Login/", "/SSO/a/x", "/sso/b"})
        CHECK(world.status({{"path", path}}).used == ++used);
      for (const char* path : {"/login/x", "/a1", "/B1"})
        CHECK(world.decide(Entries{{"path", path}}).limits.empty());
      CHECK(world.decide(Entries{{"path", "/A1"}}).limits.size() == (others_count > 0 ? 1 : 0));
    }
  }

  TEST_CASE("with `ignore_case` all spellings are one caller, also for overrides and lists") {
    WrittenWorld world(WrittenWorld::each(
        "ignore_case: [principal], limits: [{requests: 2, per: 1h}], ignoring: [Batch], overrides: [{match: "
        "{principal: [Bob, carol]}, limits: [{requests: 4, per: 1h}]}]"));
    CHECK(world.passing(1, {{"principal", "ALICE"}}) + world.passing(9) == 2);
    CHECK(world.passing(3, {{"principal", "bOB"}}) + world.passing(9, bob) == 4);
    CHECK(world.passing(9, {{"principal", "Carol"}}) == 4);
    CHECK(world.passing(9, {{"principal", "BATCH"}}) == 9);
  }

  TEST_CASE("`by` gives each value of a list its own counter") {
    WrittenWorld world(
        "{name: a, match: {ip: [10.0.0.0/8, 192.0.2.7]}, by: [ip], limits: [{requests: 2, per: 1h}]}");
    for (const char* ip : {"10.1.1.1", "10.1.1.2", "192.0.2.7"}) CHECK(world.passing(9, {{"ip", ip}}) == 2);
  }
}

}  // namespace
}  // namespace starling
