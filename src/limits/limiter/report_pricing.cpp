#include "limiter/report_pricing.hpp"

namespace starling {

Bill ReportPricing::bill(const Request& report, const TokenUsage& usage, WallTime wall) {
  static const PriceList no_prices;
  const RuleSet& rules = *finder_.rules().rules;
  const LimitUnits units = report.lease.empty() ? units_by_rules(report, wall) : units_by_lease(report.lease);
  return bill_of(report.costs, usage, units, rules.prices ? *rules.prices : no_prices);
}

LimitUnits ReportPricing::units_by_rules(const Request& report, WallTime wall) {
  // A report finds only the limits in the units of its costs. A plain check finds all.
  const Request plain{.domain = report.domain, .descriptors = report.descriptors, .sent = report.sent};
  finder_.find(plain, wall, wall, scratch_);

  LimitUnits units;
  for (const AppliedLimit& limit : scratch_.all)
    if (has_window(limit.status.kind())) units.set(static_cast<std::size_t>(limit.status.unit));
  return units;
}

LimitUnits ReportPricing::units_by_lease(std::string_view text) const {
  LimitUnits units;
  Lease lease;
  if (!lease.read(text, hash_)) return units;
  for (const LeasedBudget& budget : lease.budgets) units.set(static_cast<std::size_t>(budget.unit));
  for (const LeasedEstimate& estimate : lease.estimates) units.set(static_cast<std::size_t>(estimate.unit));
  return units;
}

}  // namespace starling
