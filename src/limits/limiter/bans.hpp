/// Denies banned callers, and bans those that a limit of a rule with `ban` denies.
///
/// Only an enforced denial for a spent limit begins a ban. Requests during a ban write nothing, so they
/// neither prolong it nor cost packets.
///
/// A limit can also be spent through no fault of its caller. `doubt.hpp` says when.
#pragma once

#include <cstdint>

#include "base/keyed_hash.hpp"
#include "limiter/doubt.hpp"
#include "usage/applied_limits.hpp"
#include "usage/ban.hpp"
#include "usage/charge.hpp"

namespace starling {

/// By this node, since its start.
struct BanTotals {
  std::uint64_t begun = 0;
  std::uint64_t without_room = 0;  ///< denials that began no ban, because the rule has too many
};

class Bans {
 public:
  /// After a lift, until all nodes know that the caller's counts are reset too.
  static constexpr std::uint64_t grace_s = 5;

  /// All three must outlive this.
  Bans(const KeyedHash& hash, Charges& charges, Doubt& doubt)
      : hash_(hash), charges_(charges), doubt_(doubt) {}

  /// The ban of the caller under the limit's rule.
  CounterId id_of(const AppliedLimit& limit, WallTime wall) const {
    return ban_counter(hash_, {limit.caller, limit.counter.label.rule()}, wall);
  }
  /// If the caller is banned, lets the limit deny for that reason, and returns true.
  bool deny(AppliedLimit& limit, WallTime wall, const CounterTable& counters) const;
  /// Call when a request is denied for good. Returns true if a ban has begun.
  bool begin(AppliedLimits& applied, const ClusterState& around, CounterTable& counters);
  /// Lets the limits deny as `begin` would, but begins no ban.
  void foresee(AppliedLimits& applied, const ClusterState& around, const CounterTable& counters) const;
  /// False if it could not be stored.
  bool lift(const CounterId& id, WallTime wall, CounterTable& counters);

  const BanTotals& totals() const { return totals_; }

 private:
  bool write(const CounterId& id, const Ban& ban, WallTime wall, CounterTable& counters);

  const KeyedHash& hash_;
  Charges& charges_;
  Doubt& doubt_;
  BanTotals totals_;
};

}  // namespace starling
