#include "usage/report_verdict.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace starling {
namespace {

JudgedReport judged(const LeasedBudget& budget, const std::vector<CallCost>& costs, std::uint16_t status = 0,
                    std::optional<CallCost> described = {}) {
  return judge(budget, {.costs = costs, .is_report = true, .status = status}, described);
}

TEST_SUITE("usage.report_verdict") {
  TEST_CASE("a budget takes the cost in its unit, and one without a unit only under `expected_cost`") {
    LeasedBudget budget{.unit = LimitUnit::tokens};
    CHECK(judged(budget, {{LimitUnit::bytes, 9}, {LimitUnit::tokens, 7}}) ==
          JudgedReport{ReportVerdict::cost, 7});
    CHECK(judged(budget, {{LimitUnit::tokens, hits_max}}) ==
          JudgedReport{ReportVerdict::cost, hits_per_request_max});
    CHECK(judged(budget, {{LimitUnit::bytes, 9}}) == JudgedReport{ReportVerdict::no_amount});
    CHECK(judged(budget, {{.hits = 7}}) == JudgedReport{ReportVerdict::no_amount});
    budget.holder = {.lease_s = 60, .expected_cost = 100};
    CHECK(judged(budget, {{.hits = 7}}) == JudgedReport{ReportVerdict::cost, 7});
  }

  TEST_CASE("only a rule that gives leases takes a refund") {
    LeasedBudget budget{.unit = LimitUnit::tokens};
    const CallCost back{.unit = LimitUnit::tokens, .hits = 7, .is_refund = true};
    CHECK(judged(budget, {back}) == JudgedReport{ReportVerdict::no_amount});
    budget.holder.lease_s = 60;
    CHECK(judged(budget, {back}) == JudgedReport{ReportVerdict::refund, 7});
  }

  TEST_CASE("a descriptor's amount goes before the costs of the report") {
    const LeasedBudget budget{.holder = {.lease_s = 60}, .unit = LimitUnit::tokens};
    CHECK(judged(budget, {{LimitUnit::tokens, 7}}, 0, CallCost{.hits = 3}) ==
          JudgedReport{ReportVerdict::already_counted, 3});
    CHECK(judged(budget, {{LimitUnit::tokens, 7}}, 0, CallCost{.hits = 3, .is_refund = true}) ==
          JudgedReport{ReportVerdict::refund, 3});
  }

  TEST_CASE("under `count_statuses`, a call stays counted unless it is excused or refunded") {
    const LeasedBudget budget{.holder = {.lease_s = 60}, .count_statuses = {401, 5}};
    CHECK(judged(budget, {}, 200) == JudgedReport{ReportVerdict::excused});
    CHECK(judged(budget, {}, 401) == JudgedReport{ReportVerdict::no_amount, 0, Outcome::failed});
    CHECK(judged(budget, {}, 503) == JudgedReport{ReportVerdict::no_amount, 0, Outcome::failed});
    CHECK(judged(budget, {}) == JudgedReport{ReportVerdict::no_amount, 0, Outcome::unknown});
    CHECK(judged(budget, {{.hits = 1, .is_refund = true}}, 401) == JudgedReport{ReportVerdict::refund, 1});
  }
}

}  // namespace
}  // namespace starling
