/// Sorts the limits of a decision for the response, and calculates how long a client has to wait.
///
/// The decision's own `tightest` limit is first. Then come limits that deny, the longest wait first, then the
/// others, those with the least left first. Unlimited ones are left out, because they have nothing to report.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "starling/request.hpp"

namespace starling {

class RankedLimits {
 public:
  /// Valid as long as the limits of `decision`.
  explicit RankedLimits(const Decision& decision);

  std::span<const LimitStatus* const> all() const { return std::span(limits_).first(count_); }
  /// Those that a client has to heed. The bypassed ones come after them.
  std::span<const LimitStatus* const> heeded() const { return std::span(limits_).first(heeded_count_); }
  /// The limit for header families that report only one; null if there is none.
  const LimitStatus* tightest() const { return heeded_count_ == 0 ? nullptr : limits_[0]; }

 private:
  std::array<const LimitStatus*, limits_per_request_max> limits_;  ///< the first `count_` are set
  std::size_t count_ = 0;
  std::size_t heeded_count_ = 0;
};

/// True if this limit is a reason for the denial of a request.
constexpr bool denies(const LimitStatus& limit) {
  return !limit.allowed && limit.enforced && !limit.unlimited;
}

/// True if the limit denies the request and would deny it in every other window too.
constexpr bool denies_for_ever(const LimitStatus& limit) {
  return denies(limit) && (limit.denial == Denial::cost ||
                           ((limit.denial == Denial::limit || limit.denial == Denial::blocked) &&
                            limit.limit == 0 && limit.paused_ms == 0));
}

/// The limit that has denied the request, or would have without learning mode; null if there is none.
inline const LimitStatus* objecting_limit(const Decision& decision, const RankedLimits& ranked) {
  if (!decision.allowed) return ranked.tightest();
  if (!decision.learned) return nullptr;
  for (const LimitStatus* limit : ranked.all())
    if (!limit->allowed) return limit;
  return nullptr;
}

/// Compares the tightest limits of separate decisions that allow one request: the client is told the one with
/// the lowest rank. The order is the same as within a decision. At most 18 digits.
std::uint64_t binding_rank(const LimitStatus& limit);

/// Seconds until the limit is reset, rounded up and at least 1, so that a client never comes back too early.
std::uint64_t reset_s(const LimitStatus& limit);

/// Seconds for Retry-After: the wait of `Decision::tightest`. 0: clients are not told to retry.
/// - No retry can pass, because the request costs more than this limit allows in a whole window.
/// - Or it is too long until then (`LimitStatus::retry_after_max_s`). Many clients would sleep for weeks, and
///   not notice that the limit was raised. `far_reset_s` has the seconds then, otherwise 0.
std::uint64_t retry_after_s(const Decision& decision);
std::uint64_t far_reset_s(const Decision& decision);

}  // namespace starling
