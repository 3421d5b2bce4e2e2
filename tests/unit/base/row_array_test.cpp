#include "base/row_array.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <utility>

namespace starling {

TEST_SUITE("base.row_array") {
  TEST_CASE("all rows begin as zeros and keep what is written") {
    for (const std::size_t size : {0U, 1U, 2U, 3U, 4U, 10'000U}) {
      CAPTURE(size);
      RowArray<std::size_t> rows(size);
      REQUIRE(rows.size() == size);

      for (std::size_t at = 0; at < size; ++at) {
        REQUIRE(std::as_const(rows)[at] == 0);
        rows[at] = at + 1;
      }
      for (std::size_t at = 0; at < size; ++at) REQUIRE(rows[at] == at + 1);
    }
  }

  TEST_CASE("no row moves when the last one is first used") {
    RowArray<int> rows(30'000);
    const int* const first = &rows[0];
    rows[29'999] = 1;
    CHECK(&rows[0] == first);
  }
}

}  // namespace starling
