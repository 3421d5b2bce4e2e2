#include "health/advice/table_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"

namespace starling {

TEST_SUITE("health.table_advice") {
  TEST_CASE("a node warns if its settings cannot fit, and at 80 % of its memory limit") {
    NodeStatus status;
    status.counts.table.counters_max = 1'000'000;
    status.counts.overrides.max = 100'000;
    status.figures.memory_bytes = 40U << 20U;
    const auto codes_under = [&](std::uint64_t limit_mib) {
      status.memory_limit_bytes = limit_mib << 20U;
      AdviceList list;
      advise_on_table(status, list);
      std::string codes;
      for (const Advice& item : std::move(list).sorted()) codes += item.code;
      return codes;
    };
    CHECK(codes_under(0) == "");
    CHECK(codes_under(768) == "");
    CHECK(codes_under(384) == "memory_too_small");
    CHECK(codes_under(51) == "memory_too_small");
    CHECK(codes_under(50) == "memory_nearly_full");
  }

  TEST_CASE("two periods must fit into seven eighths of the table, also of the advised one") {
    NodeStatus status;
    status.counts.table.counters_max = 800;
    status.counts.counters_needed = 700;
    CHECK(advised(status).empty());
    status.counts.counters_needed = 701;
    CHECK(advised(status) == "to_do periods_do_not_fit");
    CHECK(advice_says(status, "restart: 1600 take"));
    status.counts.counters_needed = 2101;
    CHECK(advice_says(status, "restart: 3600 take"));
  }

  TEST_CASE("periods within their reserve are not blamed for a table that other limits fill") {
    NodeStatus status;
    status.counts.counters_needed = 720;
    TableUse& table = status.counts.table;
    table.counters_max = 800;
    table.fill = 0.9;
    table.reserve = 50;
    table.period_hits = 50;
    CHECK(advised(status) == "to_do table_nearly_full");
    table.period_hits = 51;
    CHECK(advised(status) == "to_do table_nearly_full, to_do periods_do_not_fit");
  }
}

}  // namespace starling
