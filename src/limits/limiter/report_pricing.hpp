/// Prices a report before it is counted. The limits of its call say in which units the cost is needed, and
/// `usage/bill.hpp` computes the amounts.
#pragma once

#include "limiter/limit_finder.hpp"
#include "usage/applied_limits.hpp"
#include "usage/bill.hpp"

namespace starling {

class ReportPricing {
 public:
  /// Both must outlive this.
  ReportPricing(const KeyedHash& hash, LimitFinder& finder) : hash_(hash), finder_(finder) {}

  /// The costs of a report with the money that its tokens cost. Counts nothing.
  Bill bill(const Request& report, const TokenUsage& usage, WallTime wall);

 private:
  LimitUnits units_by_rules(const Request& report, WallTime wall);
  LimitUnits units_by_lease(std::string_view text) const;

  const KeyedHash& hash_;
  LimitFinder& finder_;
  AppliedLimits scratch_;  // a member, so that a report need not allocate it
};

}  // namespace starling
