/// The steps that a decision has only for calls of language models, whose cost is known when they have ended.
///
/// Such a call reserves an estimate (`estimates.hpp`). A bucket that callers share keeps its last quarter for
/// the quiet ones (`last_quarter.hpp`), and follows the vendor's own count (`vendor_levels.hpp`).
#pragma once

#include "limiter/estimates.hpp"
#include "limiter/last_quarter.hpp"
#include "limiter/vendor_levels.hpp"
#include "usage/applied_limits.hpp"
#include "usage/usage.hpp"

namespace starling {

class ModelCalls {
 public:
  /// Both must outlive this.
  ModelCalls(const KeyedHash& hash, Usage& usage)
      : usage_(usage), last_quarter_(hash, usage), vendor_levels_(hash, usage.charges()) {}

  void on_rules(const RuleSet& rules, const RuleIndex& index);

  /// Call before the limits are judged. Finds the vendor's levels, and sets the hits that the call reserves.
  void prepare(const TokenEstimate& estimate, AppliedLimits& applied, WallTime wall,
               const CounterTable& counters);
  /// An operator's question brings no estimate. But it should show the shares that real calls get.
  void prepare_view(AppliedLimits& applied, WallTime wall, const CounterTable& counters) const;
  /// True if the rule takes estimates, and a call has brought one since the start.
  bool gets_estimates(const Rule& rule) const { return has_seen_estimate_ && takes_estimates(rule); }

  /// Call after a reservation was counted.
  void on_reserved(AppliedLimit& limit, const ClusterState& around, CounterTable& counters) {
    last_quarter_.on_counted(limit, around, counters);
  }
  /// Call for the report that ends a call.
  void on_ended(const Lease& lease, const Request& report, WallTime wall, CounterTable& counters) {
    vendor_levels_.on_report(lease, report.vendor, wall, counters);
  }

 private:
  const Usage& usage_;
  LastQuarter last_quarter_;
  VendorLevels vendor_levels_;
  bool has_seen_estimate_ = false;
};

/// If the vendor has counted more than the bucket, raises the balance to the vendor's count.
inline void follow_vendor_level(const AppliedLimit& limit, Judgement& judged) {
  if (limit.vendor_used == 0) [[likely]]
    return;
  judged.raised_by = saturating_sub(limit.vendor_used + limit.overdraft, judged.balance.current);
  judged.balance.current += judged.raised_by;
}

}  // namespace starling
