#include "io/descriptors.hpp"

#include <doctest/doctest.h>
#include <sys/resource.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <numeric>
#include <vector>

namespace starling {
namespace {

std::size_t max_beside(std::size_t others, const ConnectionResources& resources) {
  return connection_bounds(resources).max_of(0, std::array<std::size_t, 2>{0, others});
}

}  // namespace

TEST_SUITE("io.descriptors") {
  TEST_CASE("the soft limit becomes the hard one") {
    rlimit before{};
    REQUIRE(getrlimit(RLIMIT_NOFILE, &before) == 0);
    rlimit low = before;
    low.rlim_cur = 100;
    REQUIRE(setrlimit(RLIMIT_NOFILE, &low) == 0);
    CHECK(raise_descriptors_limit() == before.rlim_max);
    rlimit after{};
    REQUIRE(getrlimit(RLIMIT_NOFILE, &after) == 0);
    CHECK(after.rlim_cur == before.rlim_max);
    REQUIRE(setrlimit(RLIMIT_NOFILE, &before) == 0);
  }

  TEST_CASE("with enough descriptors, the memory beside a full table sets the maximum") {
    ConnectionResources pod{
        .descriptors = RLIM_INFINITY, .memory_bytes = 768 << 20, .counters_max = 1'000'000};
    CHECK(connection_bounds(pod).admin == 500);
    CHECK(max_beside(0, pod) == 17'545);
    CHECK(max_beside(1000, pod) == 16'545);
    pod.has_tls = true;
    CHECK(max_beside(0, pod) == 10'025);
    pod.memory_bytes = UINT64_MAX;
    CHECK(max_beside(0, pod) == 100'000);
  }

  TEST_CASE("memory never lowers the maximum of a front end below 10,000") {
    CHECK(max_beside(10'000, {.descriptors = 20'564, .memory_bytes = 1, .counters_max = 100'000'000}) ==
          10'000);
  }

  TEST_CASE("front ends that fill up in turn leave each other a reserve, and the node its own descriptors") {
    for (const std::uint64_t descriptors : {100u, 128u, 256u, 1024u, 4096u, 20'000u})
      for (const std::size_t front_ends : {1u, 2u, 3u}) {
        CAPTURE(descriptors);
        CAPTURE(front_ends);
        const ConnectionBounds bounds =
            connection_bounds({.descriptors = descriptors, .memory_bytes = UINT64_MAX});
        std::vector<std::size_t> open(front_ends);
        for (std::size_t i = 0; i < front_ends; ++i) open[i] = bounds.max_of(i, open);
        CHECK(std::accumulate(open.begin(), open.end(), bounds.admin + 64) == descriptors);
        CHECK(open.back() >= 8);
        CHECK(open.back() >= bounds.gateways / 6);
        CHECK(bounds.admin >= 4);
      }
    CHECK(max_beside(0, {.descriptors = 1024}) == 420);
    CHECK(connection_bounds({.descriptors = 1024}).admin == 120);
    CHECK(max_beside(0, {.descriptors = 20'000, .memory_bytes = UINT64_MAX}) == 16'197);
  }

  TEST_CASE("somebody can always ask, however few there are") {
    for (const std::uint64_t descriptors : {0u, 10u, 64u, 66u}) {
      CHECK(max_beside(4, {.descriptors = descriptors}) == 4);
      CHECK(connection_bounds({.descriptors = descriptors}).admin == 4);
    }
  }
}

}  // namespace starling
