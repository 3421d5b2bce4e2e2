#include "frontend/openai_error.hpp"

#include <doctest/doctest.h>

using namespace starling;

TEST_SUITE("frontend.openai_error") {
  TEST_CASE("a quota is spent if the wait is longer than a minute, or no retry can pass") {
    LimitStatus limit{.rule = "r",
                      .limit = 5,
                      .window_s = 3600,
                      .reset_ms = 60'000,
                      .allowed = false,
                      .denial = Denial::limit};
    const Decision denial{.allowed = false, .limits = {&limit, 1}, .tightest = &limit};
    CHECK_FALSE(is_quota_spent(denial));
    limit.reset_ms = 60'001;
    CHECK(is_quota_spent(denial));
    limit.reset_ms = 2'000;
    limit.retry_after_max_s = 1;
    CHECK(is_quota_spent(denial));
    limit.retry_after_max_s = 0;
    limit.denial = Denial::cost;
    CHECK(is_quota_spent(denial));
  }
}
