#include "health/advice/table_advice.hpp"

#include <doctest/doctest.h>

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
}

}  // namespace starling
