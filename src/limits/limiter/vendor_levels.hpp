/// Lets a shared bucket follow the count of the vendor whose limit it stands for.
///
/// A vendor may count otherwise, grant less, or have other users. Its headers say what remains. If that were
/// booked into the bucket, running calls would count twice: in the vendor's figure, and again with their
/// reports. So the vendor's level is a counter of its own, and the emptier of the two applies.
///
/// A figure is taken to be as old as its call, and refills from then on. The counter has that time in its
/// high bits, and the largest share applies. So the newest call wins, whichever node hears of it and how
/// late.
///
/// For fair shares, calls that began after the figure are added to it. Otherwise shares would grow for
/// seconds without any feedback, floods would take too much, and all busy callers would then be denied in
/// turn.
#pragma once

#include <span>
#include <vector>

#include "base/hash_tables.hpp"
#include "rules/rule_index.hpp"
#include "usage/applied_limits.hpp"
#include "usage/charge.hpp"

namespace starling {

/// How many of the vendor's tokens one of ours is worth, at least. A vendor can be exhausted by counts that
/// look small here. `recent_rate`: as in `AppliedLimit`.
double vendor_factor(Hits vendor_used, Hits recent_rate);

class VendorLevels {
 public:
  /// Both must outlive this.
  VendorLevels(const KeyedHash& hash, Charges& charges) : hash_(hash), charges_(charges) {}

  void on_rules(const RuleSet& rules, const RuleIndex& index);
  void on_report(const Lease& lease, std::span<const VendorCount> counts, WallTime wall,
                 CounterTable& counters);
  /// Sets `AppliedLimit::vendor_used`, `vendor_load` and `recent_rate`.
  void find(AppliedLimits& applied, WallTime wall, const CounterTable& counters);

 private:
  /// What a bucket had counted when this node first looked at it in a second.
  struct Reading {
    std::uint64_t at_s = 0;
    CounterId counter;
    std::int64_t hits = 0;
  };

  /// At least so much was counted after the second `since_s`, which must not fall from call to call.
  Hits counted_after(std::uint64_t since_s, const CounterId& counter, WallTime wall,
                     const CounterTable& counters);

  const KeyedHash& hash_;
  Charges& charges_;
  // The rules with a bucket that callers share, and whether its last quarter is kept for quiet ones.
  absl::flat_hash_map<std::uint32_t, bool> shared_;
  // By the key of a bucket: those that are newer than its vendor's figure.
  absl::flat_hash_map<std::uint64_t, std::vector<Reading>> readings_;
};

}  // namespace starling
