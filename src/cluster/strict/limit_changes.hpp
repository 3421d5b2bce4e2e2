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

  /// True once after a reload or an override has changed a strict limit.
  bool take_new_limits() { return take(limiter_.changes().strict_count(), limits_seen_); }
  /// True once after an operator has set a count.
  bool take_new_corrections() { return take(limiter_.usage().corrections_seen(), corrections_seen_); }

  /// Call once a second. True for two calls after a change here or at a peer, because a peer may have
  /// admitted hits before it knew of the change. A peer's digest lacks overrides and corrections, but these
  /// reach it within a second.
  bool may_differ_at_peers() {
    std::uint64_t digest = limits_seen_ + corrections_seen_;
    for (const auto& [origin, peer] : membership_.peers())
      if (peer.live()) digest += peer.rules_digest - membership_.rules_digest();

    const bool is_settled = digests_ == std::array{digest, digest};
    digests_ = {digests_[1], digest};
    return !is_settled;
  }

 private:
  static bool take(std::uint64_t count, std::uint64_t& seen) { return std::exchange(seen, count) != count; }

  Limiter& limiter_;
  const Membership& membership_;
  std::uint64_t limits_seen_ = 0;
  std::uint64_t corrections_seen_ = 0;
  std::array<std::uint64_t, 2> digests_{};  // of the last two calls
};

}  // namespace starling
