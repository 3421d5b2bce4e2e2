/// Notices the changes after which earlier grants prove nothing ("When limits change" in protocol/claims.md).
#pragma once

#include <array>
#include <utility>

#include "limiter/limiter.hpp"
#include "membership/membership.hpp"

namespace starling {

class LimitChanges {
 public:
  /// Both must outlive this.
  LimitChanges(Limiter& limiter, const Membership& membership) : limiter_(limiter), membership_(membership) {}

  /// True once after a reload, or after an override has changed a strict limit.
  bool take_new_limits() { return take(limiter_.changes().strict_count(), limits_seen_); }
  /// True once after an operator has set a count.
  bool take_new_corrections() { return take(limiter_.usage().corrections_seen(), corrections_seen_); }

  /// Call once a second. True for two calls after a change here or at a peer, because a peer may have
  /// admitted hits before it knew of the change. A peer's digest lacks overrides and corrections, but these
  /// reach it within a second.
  bool may_differ_at_peers() {
    const std::uint64_t digest = own_changes() + differences_of_peers();
    const bool is_settled = digests_ == std::array{digest, digest};
    digests_ = {digests_[1], digest};
    return !is_settled;
  }

  /// True if all peers have this node's rules, and `may_differ_at_peers` has found no change lately.
  bool are_everywhere() const {
    return differences_of_peers() == 0 && digests_ == std::array{own_changes(), own_changes()};
  }

 private:
  std::uint64_t own_changes() const { return limits_seen_ + corrections_seen_; }
  std::uint64_t differences_of_peers() const {
    std::uint64_t sum = 0;
    for (const auto& [origin, peer] : membership_.peers())
      if (peer.live()) sum += peer.rules_digest - membership_.rules_digest();
    return sum;
  }
  static bool take(std::uint64_t count, std::uint64_t& seen) { return std::exchange(seen, count) != count; }

  Limiter& limiter_;
  const Membership& membership_;
  std::uint64_t limits_seen_ = 0;
  std::uint64_t corrections_seen_ = 0;
  std::array<std::uint64_t, 2> digests_{};  // of the last two calls
};

}  // namespace starling
