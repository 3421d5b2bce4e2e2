/// Adds up by rule the tokens, bytes and money that this node has charged and given back, for the metrics.
#pragma once

#include <cstddef>

#include "base/hash_tables.hpp"
#include "base/row_label.hpp"
#include "usage/account.hpp"

namespace starling {

class Spending {
 public:
  /// Leases bring the tags of rules that this node may never have had.
  static constexpr std::size_t rules_max = 16'384;
  struct Totals {
    Hits charged = 0;
    Hits refunded = 0;
  };

  void on_charge(const Account& account, Hits hits) { add(account, &Totals::charged, hits); }
  void on_refund(const Account& account, Hits hits) { add(account, &Totals::refunded, hits); }
  Totals of(RuleTag rule) const {
    const auto found = totals_.find(rule);
    return found == totals_.end() ? Totals{} : found->second;
  }

 private:
  void add(const Account& account, Hits Totals::*field, Hits hits) {
    const RuleTag rule = account.counter.label.rule();
    if (account.is_billed && (totals_.size() < rules_max || totals_.contains(rule)))
      totals_[rule].*field += hits;
  }

  absl::flat_hash_map<RuleTag, Totals> totals_;
};

}  // namespace starling
