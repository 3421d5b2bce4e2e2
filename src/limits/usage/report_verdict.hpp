/// What a report means for one budget of its lease. This reads no counter, so a table of cases can test it.
#pragma once

#include <starling/request.hpp>

#include <cstdint>
#include <optional>

#include "usage/lease.hpp"

namespace starling {

enum class ReportVerdict : std::uint8_t {
  excused,          ///< the status is not one of `count_statuses`, so the check's hits go back
  already_counted,  ///< a descriptor of the report has charged this budget
  cost,             ///< the cost replaces what the check has charged
  refund,           ///< at most what the check has charged goes back
  no_amount,        ///< the report has no amount that this budget takes
};

struct JudgedReport {
  ReportVerdict verdict = ReportVerdict::no_amount;
  Hits hits = 0;  ///< of the cost or the refund; at most `hits_per_request_max`
  /// Under `count_statuses`, a call stays counted unless it is excused or refunded. This says as what.
  std::optional<Outcome> outcome;

  friend bool operator==(const JudgedReport&, const JudgedReport&) = default;
};

/// `described`: the amount that a descriptor of the report has for this budget. It goes before the report's
/// `costs`.
JudgedReport judge(const LeasedBudget& budget, const Request& report, std::optional<CallCost> described);

}  // namespace starling
