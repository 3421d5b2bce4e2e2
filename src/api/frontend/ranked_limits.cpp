#include "frontend/ranked_limits.hpp"

#include <algorithm>

namespace starling {

RankedLimits::RankedLimits(const Decision& decision) {
  for (const LimitStatus& limit : decision.limits) {
    if (limit.unlimited || limit.only_bills || count_ == limits_.size()) continue;
    limits_[count_++] = &limit;
    if (!limit.is_bypassed) ++heeded_count_;
  }
  const auto before = [&](const LimitStatus* a, const LimitStatus* b) {
    if ((a == decision.tightest) != (b == decision.tightest)) return a == decision.tightest;
    if (a->is_bypassed != b->is_bypassed) return b->is_bypassed;
    if (denies(*a) != denies(*b)) return denies(*a);
    if (denies_for_ever(*a) != denies_for_ever(*b)) return denies_for_ever(*a);
    if (denies(*a) || (a->remaining == 0 && b->remaining == 0)) return a->reset_ms > b->reset_ms;
    return a->remaining < b->remaining;
  };
  // Insertion sort: it is stable and allocates nothing, and there are rarely more than three limits.
  for (std::size_t i = 1; i < count_; ++i)
    for (std::size_t j = i; j > 0 && before(limits_[j], limits_[j - 1]); --j)
      std::swap(limits_[j], limits_[j - 1]);
}

std::uint64_t binding_rank(const LimitStatus& limit) {
  constexpr std::uint64_t step = 1'000'000'000'000'000;  // above all amounts and waits
  const std::uint64_t left = limit.remaining == 0 ? step - std::min(limit.reset_ms, step)
                                                  : step + std::min(limit.remaining, step - 1);
  return (limit.enforced ? 0 : 4 * step) + (has_window(limit.kind()) ? 0 : 2 * step) + left;
}

std::uint64_t reset_s(const LimitStatus& limit) {
  return std::max<std::uint64_t>(limit.reset_ms / 1000 + (limit.reset_ms % 1000 == 0 ? 0 : 1), 1);
}

namespace {

struct Wait {
  std::uint64_t seconds = 1;  ///< 0: no retry can pass
  bool is_far = false;
};

Wait wait_of(const Decision& decision) {
  const LimitStatus* limit = decision.tightest;
  if (limit == nullptr) limit = RankedLimits(decision).tightest();
  if (limit == nullptr || !denies(*limit)) return {};
  if (denies_for_ever(*limit)) return {.seconds = 0};
  const std::uint64_t seconds = reset_s(*limit);
  return {.seconds = seconds, .is_far = limit->retry_after_max_s != 0 && seconds > limit->retry_after_max_s};
}

}  // namespace

std::uint64_t retry_after_s(const Decision& decision) {
  const Wait wait = wait_of(decision);
  return wait.is_far ? 0 : wait.seconds;
}

std::uint64_t far_reset_s(const Decision& decision) {
  const Wait wait = wait_of(decision);
  return wait.is_far ? wait.seconds : 0;
}

}  // namespace starling
