#include "limiter/waits.hpp"

#include <limits>

namespace starling {
namespace {

/// True if `a` denies for longer than `b`. A request that costs more than the whole limit can never pass.
bool waits_longer(const LimitStatus& a, const LimitStatus& b) {
  const auto for_ever = [](const LimitStatus& status) {
    return status.denial == Denial::cost || status.limit == 0;
  };
  if (for_ever(a) != for_ever(b)) return for_ever(a);
  return a.reset_ms > b.reset_ms;
}

/// Of the denying limits that `among` selects by their index; null if there is none.
template <class Among>
const LimitStatus* longest_among(const AppliedLimits& applied, const Among& among) {
  const LimitStatus* longest = nullptr;
  for (std::size_t i = 0; i < applied.count; ++i) {
    const LimitStatus& status = applied.statuses[i];
    if (status.allowed || !status.enforced || !among(i)) continue;
    if (longest == nullptr || waits_longer(status, *longest)) longest = &status;
  }
  return longest;
}

/// The wait of the alternative that has room first; null if one has room now, or if there is none.
const LimitStatus* first_alternative(const AppliedLimits& applied) {
  const LimitStatus* first = nullptr;
  for (std::size_t i = 0; i < applied.count; ++i) {
    if (!applied.claims[i].rule->quota_mode) continue;
    // One alternative is all limits of one rule for one caller.
    const LimitStatus* wait = longest_among(applied, [&](std::size_t other) {
      return applied.statuses[other].rule_index == applied.statuses[i].rule_index &&
             applied.statuses[other].descriptors == applied.statuses[i].descriptors;
    });
    if (wait == nullptr) return nullptr;
    if (first == nullptr || waits_longer(*first, *wait)) first = wait;
  }
  return first;
}

}  // namespace

std::uint64_t wait_ms_max(Denial denial) {
  switch (denial) {
    case Denial::in_flight:
    case Denial::held_back:
    case Denial::unproved:
      return 1000;
    case Denial::isolated:
    case Denial::share:
    case Denial::full:
      return 5000;
    case Denial::none:
    case Denial::limit:
    case Denial::cost:
    case Denial::banned:
      break;
  }
  return std::numeric_limits<std::uint64_t>::max();
}

void excuse_quotas(AppliedLimits& applied) {
  if (first_alternative(applied) != nullptr) return;
  for (std::size_t i = 0; i < applied.count; ++i) {
    LimitStatus& status = applied.statuses[i];
    if (!applied.claims[i].rule->quota_mode || !status.enforced) continue;
    status.allowed = true;  // `denial` still says that it is used up
    status.exceeded = false;
  }
}

const LimitStatus* longest_wait(const AppliedLimits& applied) {
  const LimitStatus* needed =
      longest_among(applied, [&](std::size_t i) { return !applied.claims[i].rule->quota_mode; });
  const LimitStatus* alternative = first_alternative(applied);
  return alternative != nullptr && (needed == nullptr || waits_longer(*alternative, *needed)) ? alternative
                                                                                              : needed;
}

}  // namespace starling
