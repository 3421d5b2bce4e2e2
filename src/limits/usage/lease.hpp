/// The text that a gateway gets with the permission for a call, and sends back when the call has ended.
///
/// Any node can be told the end, also one that has never heard of the call. So a lease contains all that this
/// node needs: which node lent it under which number, and which counters take the cost. Callers are in it as
/// hashes, because gateways write leases into logs. A check value finds texts that were cut off, and those of
/// other clusters. It is no secret: who may ask may also report.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "rules/rules.hpp"

namespace starling {

/// A limit of a caller, and the calendar period in which the call began.
struct LeasedLimit {
  Hits requests = 0;
  std::uint32_t window_s = 1;
  std::uint64_t began_s = 0;  ///< the beginning of the period, in seconds since the epoch; 0: no calendar

  friend bool operator==(const LeasedLimit&, const LeasedLimit&) = default;
};

/// A caller under one rule whose calls have a cost.
struct LeasedBudget {
  std::uint64_t rule = 0;    ///< `PrincipalHasher::state` of the rule
  std::uint64_t caller = 0;  ///< the same with the caller's values
  std::uint32_t lease_s = 1;
  LimitUnit unit = LimitUnit::requests;
  std::uint8_t limits_count = 0;
  std::array<LeasedLimit, limits_per_rule_max> all_limits{};

  std::span<const LeasedLimit> limits() const { return std::span(all_limits).first(limits_count); }
  void add(const LeasedLimit& limit) {
    if (limits_count < all_limits.size()) all_limits[limits_count++] = limit;
  }
};

struct Lease {
  static constexpr std::size_t budgets_max = 16;
  static constexpr std::size_t text_bytes_max = 4096;

  OriginId lender;
  std::uint64_t number = 0;   ///< of the call at the lender
  std::uint64_t taken_s = 0;  ///< when it began, in seconds since the epoch
  std::uint32_t lease_s = 1;  ///< the longest of its rules
  bool has_slots = false;     ///< other calls may wait for the end of this one
  std::vector<LeasedBudget> budgets;

  /// Replaces `out`.
  void write(const KeyedHash& hash, std::string& out) const;
  /// False, and without a meaning, if `text` is no lease of this cluster.
  bool read(std::string_view text, const KeyedHash& hash);
};

}  // namespace starling
