#include "base/slice.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

Instant& slice_time() {
  static Instant now{};
  return now;
}

Instant read_slice_time() {
  return slice_time();
}

/// The number of rows until the slice is over, if each of them takes `cost`.
std::size_t rows_in(Slice slice, Duration cost) {
  std::size_t rows = 0;
  for (; !slice.is_over() && rows < 1'000'000; ++rows) {
    slice_time() += cost;
    slice.count();
  }
  return rows;
}

}  // namespace

TEST_SUITE("base.slice") {
  TEST_CASE("a slice ends by the clock, whatever its rows cost") {
    for (const Duration cost : {Duration(10), Duration(1000), Duration(20'000)}) {
      const Duration took = cost * static_cast<int>(rows_in(Slice(read_slice_time), cost));
      CHECK(took >= Slice::length);
      CHECK(took < Slice::length + cost * static_cast<int>(Slice::rows_per_step));
    }
  }

  TEST_CASE("without a clock it ends after a fixed number of rows") {
    CHECK(rows_in(Slice(nullptr), Duration(20'000)) == Slice::usual_rows);
    CHECK(rows_in(Slice::of_rows(7), Duration(1)) == 7);
  }

  TEST_CASE("a job that must catch up gets the usual rows, and one that must not stop gets all") {
    Slice late(read_slice_time);
    late.catch_up();
    CHECK(rows_in(late, Duration(20'000)) == Slice::usual_rows);
    CHECK(rows_in(Slice::endless(read_slice_time), Duration(20'000)) == 1'000'000);
  }
}

}  // namespace starling
