#include "cli/views/counters_view.hpp"

#include <doctest/doctest.h>

#include "../support.hpp"

namespace starling::cli {
namespace {

using testing::lines_of;

TEST_SUITE("cli.counters_view") {
  TEST_CASE("amounts are in the unit of the rule, for each node too") {
    const Json document = Json::parse(R"({"node": "n1", "origin": "000000000000000a", "counters": [
      {"rule": "budget", "limit": 25000000, "window_s": 2678400, "window_id": 1, "total": 12500000,
       "used": 12500000, "unit": "usd", "per": "month", "reset_ms": 5000, "components": [
         {"origin": "000000000000000a", "node": "n1", "hits": 12000000},
         {"origin": "000000000000dead", "node": null, "hits": 500000}]},
      {"rule": "calls", "limit": 100, "window_s": 10, "window_id": 1, "total": 7, "used": 7,
       "unit": "requests", "per": "10s", "reset_ms": null, "components": []}]})");
    const auto lines = lines_of(render_counters(document, Paint(false)));
    REQUIRE(lines.size() == 3);
    CHECK(lines[1] == "budget  month  12.5 of 25  usd       5s       n1 12, nodes that are gone 0.5");
    CHECK(lines[2] == "calls   10s    7 of 100    requests  over     -");
  }
}

}  // namespace
}  // namespace starling::cli
