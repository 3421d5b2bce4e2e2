#include "usage/report_verdict.hpp"

#include <algorithm>

#include "usage/applied_limits.hpp"

namespace starling {
namespace {

/// A call whose status is not known stays counted, or a client could guess for free by hanging up.
bool is_excused_by(std::uint16_t status, const Statuses& counted) {
  return status != 0 && !counted.empty() && std::ranges::none_of(counted, [&](std::uint16_t each) {
           return each == status || each == status / 100;
         });
}

}  // namespace

JudgedReport judge(const LeasedBudget& budget, const Request& report, std::optional<CallCost> described) {
  if (is_excused_by(report.status, budget.count_statuses)) return {.verdict = ReportVerdict::excused};

  const CallCost* amount = described ? &*described : cost_in(budget.unit, report.costs);
  const Hits hits = amount != nullptr ? std::min(amount->hits, hits_per_request_max) : 0;

  // Only a rule that gives leases takes a refund by one.
  if (amount != nullptr && amount->is_refund)
    return budget.holder.lease_s > 0 ? JudgedReport{.verdict = ReportVerdict::refund, .hits = hits}
                                     : JudgedReport{.verdict = ReportVerdict::no_amount};

  std::optional<Outcome> outcome;
  if (!budget.count_statuses.empty()) outcome = report.status == 0 ? Outcome::unknown : Outcome::failed;
  if (described) return {.verdict = ReportVerdict::already_counted, .hits = hits, .outcome = outcome};

  // An amount without a unit could be bytes as well as tokens. Only a rule with `expected_cost` takes it.
  if (amount == nullptr || (!amount->unit && budget.holder.expected_cost == 0))
    return {.verdict = ReportVerdict::no_amount, .outcome = outcome};
  return {.verdict = ReportVerdict::cost, .hits = hits, .outcome = outcome};
}

}  // namespace starling
