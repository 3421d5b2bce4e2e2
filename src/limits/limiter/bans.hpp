/// Denies banned callers, and bans those that a limit of a rule with `ban` denies.
///
/// Only an enforced denial for a spent limit begins a ban. Requests during a ban write nothing, so they
/// neither prolong it nor cost packets.
///
/// The hard case is a limit that is spent through no fault of its caller, and any node may find it so:
///
/// - A node has stood still, or waited for a silent peer, and then counted at once what was sent evenly. That
///   node marks the window.
/// - The limit has dropped below what the caller had used, as when an override expires.
///
/// Then a node bans only a caller that it has denied more often than one that keeps the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/keyed_hash.hpp"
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

  /// Requests that pile up for this long add at most an eighth to a count.
  static constexpr Duration harmless_delay(std::uint64_t span_ms) {
    return std::chrono::milliseconds(span_ms / 8);
  }

  /// Both must outlive this.
  Bans(const KeyedHash& hash, Charges& charges) : hash_(hash), charges_(charges) {}

  /// The ban of the caller under the limit's rule.
  CounterId id_of(const AppliedLimit& limit, WallTime wall) const {
    return ban_counter(hash_, {limit.caller, limit.counter.label.rule()}, wall);
  }
  /// If the caller is banned, lets the limit deny for that reason, and returns true.
  bool deny(AppliedLimit& limit, WallTime wall, const CounterTable& counters) const;
  /// Call with each request. `changes_count` grows when rules or overrides change.
  void follow_limits(std::uint64_t changes_count, WallTime wall) {
    if (changes_count != changes_count_.value_or(changes_count)) changed_at_ = wall;
    changes_count_ = changes_count;
  }
  /// Call before a request is counted, so that peers get the mark before the hits.
  void mark_if_late(const AppliedLimits& applied, const ClusterState& around, CounterTable& counters);
  /// Call when a request is denied for good. Returns true if a ban has begun.
  bool begin(AppliedLimits& applied, const ClusterState& around, CounterTable& counters);
  /// False if it could not be stored.
  bool lift(const CounterId& id, WallTime wall, CounterTable& counters);

  const BanTotals& totals() const { return totals_; }

 private:
  /// Callers with the same place displace each other, and are only banned later.
  static constexpr std::size_t doubted_count = 4096;
  static constexpr Hits denials_after_drop_max = 10;  // a client may have sent several before it was told
  struct Doubted {
    CounterId counter;
    Hits denied = 0;
  };

  /// Counts the denial if the caller may be innocent, and returns true while that is likely.
  bool spares(const AppliedLimit& limit, const ClusterState& around, const CounterTable& counters);
  bool write(const CounterId& id, const Ban& ban, WallTime wall, CounterTable& counters);

  const KeyedHash& hash_;
  Charges& charges_;
  BanTotals totals_;
  std::optional<std::uint64_t> changes_count_;
  WallTime changed_at_{};
  std::vector<Doubted> doubted_;
};

}  // namespace starling
