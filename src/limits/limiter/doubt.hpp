/// Says whether this node doubts a caller's count or limit. A ban needs both to be certain.
///
/// A limit can be used up through no fault of its caller:
///
/// - The caller was told another limit, by a peer or before a change.
/// - Hits were counted late or twice, after a pause or a partition, or a clock has dated them ahead.
/// - A sliding window has assumed that the previous window's hits were spread evenly.
///
/// In doubt, the node still denies. But it bans only a caller that it has denied more often in one window
/// than an honest client would be. protocol/counters.md lists these numbers.
///
/// A *disturbance* is a start, a peer's return, or a change of rules at any node (`engine/disturbances.hpp`).
/// It casts doubt on all counts that began before it. Peers cannot see a short pause, so the paused node
/// marks the window for them. So does a node whose clock is ahead, because its hits outlast that fault.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "usage/applied_limits.hpp"
#include "usage/charge.hpp"
#include "usage/cluster_state.hpp"

namespace starling {

inline bool can_ban(const AppliedLimit& limit) {
  return !limit.rule->ban_s.empty() && limit.given_back == 0 && limit.status.kind() == LimitKind::fixed &&
         limit.status.limit > 0;
}

class Doubt {
 public:
  enum class PeerRules : std::uint8_t {
    same,
    different,
    newer,  ///< a rollout has reached a peer, and not this node yet
  };

  /// Requests that pile up for this long add at most an eighth to a count.
  static constexpr Duration harmless_delay(std::uint64_t span_ms) {
    return std::chrono::milliseconds(span_ms / 8);
  }

  /// `charges` must outlive this.
  explicit Doubt(Charges& charges) : charges_(charges) {}

  /// Counts that begin before `until` are in doubt.
  void on_disturbance(Instant until) { disturbed_until_ = std::max(until, disturbed_until_.value_or(until)); }
  void set_peer_rules(PeerRules peer_rules) { peer_rules_ = peer_rules; }

  /// `changes_count` grows when rules or overrides change.
  void on_changes(std::uint64_t changes_count, Instant now);
  /// Call before a judged request is counted.
  void on_request(const AppliedLimits& applied, std::uint64_t changes_count, const ClusterState& cluster,
                  CounterTable& counters);
  /// Counts a denial by a spent limit. Returns true while the caller may be honest.
  bool spares(const AppliedLimit& limit, const ClusterState& cluster, const CounterTable& counters);
  /// The same without counting the denial.
  bool would_spare(const AppliedLimit& limit, const ClusterState& cluster,
                   const CounterTable& counters) const;
  /// Peers refuse a mark that is far ahead, but later claims bring them its hits. So after a correction of
  /// the clock, this raises each mark again just before its window. Call it a few times a second.
  std::span<const Charge> repeat_early_marks(WallTime wall, CounterTable& counters);

 private:
  /// Callers with the same slot displace each other, and are only banned later.
  static constexpr std::size_t slots_count = 4096;
  struct FirstHit {
    CounterKey key;
    Instant at;
  };
  struct Denials {
    CounterId counter;
    Hits limit = 0;
    Hits count = 0;
  };

  /// False if the mark exists already.
  bool raise(const CounterId& mark, WallTime wall, CounterTable& counters);
  /// Those that this node has spared in the limit's window.
  Hits denials_count(const AppliedLimit& limit) const;
  /// In one window at this node; 0 if count and limit are certain.
  Hits honest_denials_max(const AppliedLimit& limit, const ClusterState& cluster,
                          const CounterTable& counters) const;
  bool is_disturbed(const AppliedLimit& limit, const ClusterState& cluster) const;

  Charges& charges_;
  std::optional<Instant> disturbed_until_;
  PeerRules peer_rules_ = PeerRules::same;
  std::optional<std::uint64_t> changes_count_;
  std::optional<Instant> changed_at_;
  std::vector<FirstHit> first_hits_;  // when this node has last found a caller's count at 0
  std::vector<Denials> denials_;
  std::vector<CounterId> early_marks_;
};

}  // namespace starling
