/// The limits that apply to one request, and what the request means for each of them.
#pragma once

#include <array>
#include <span>

#include "rules/rules.hpp"
#include "usage/account.hpp"

namespace starling {

/// The arrays are separate because decisions hand out views of the first three.
struct AppliedLimits {
  struct Claim {
    const Rule* rule = nullptr;
    std::uint64_t caller = 0;  ///< as in `Holder`
    std::uint64_t group = 0;   ///< as in `Holder`; only if the rule gives leases
    Hits incurred = 0;         ///< hits that count even if the request is denied
    Hits given_back = 0;
    CounterKey beside = {};      ///< as in `Account`
    std::uint32_t delay_ms = 0;  ///< of its bucket
    bool asks = false;           ///< for a new call
    bool has_cost = false;       ///< of a call that has ended; it may be 0
    Denial veto = Denial::none;  ///< of strict admission, if the counts allow the request
  };

  std::size_t count = 0;
  std::array<LimitStatus, limits_per_request_max + 1> statuses;  ///< one more, for a limit that may not fit
  std::array<CounterId, limits_per_request_max> counters;
  std::array<CounterRow, limits_per_request_max> rows;  ///< only probable until the limit is judged
  std::array<Claim, limits_per_request_max> claims;

  [[gnu::always_inline]] Meter meter(std::size_t index) const {
    const LimitStatus& status = statuses[index];
    if (status.rate == 0) return {claims[index].rule->algorithm, status.kind()};
    return Meter({.rate = status.rate,
                  .burst = status.limit,
                  .per_s = status.per_s,
                  .delay_ms = claims[index].delay_ms});
  }
  /// True if a request that passes is not counted here. In learning mode a bucket would otherwise never fill
  /// again.
  bool skips(std::size_t index) const { return statuses[index].rate > 0 && !statuses[index].allowed; }
  /// Of the limits that one rule has for one caller.
  bool is_longest(std::size_t index) const {
    const auto per_s = [&](std::size_t i) {
      return statuses[i].rate > 0 ? statuses[i].per_s : counters[i].window.length_s;
    };
    for (std::size_t i = 0; i < count; ++i)
      if (claims[i].caller == claims[index].caller && has_window(statuses[i].kind()) &&
          per_s(i) > per_s(index))
        return false;
    return true;
  }
  Account account(std::size_t index) const {
    const Claim& claim = claims[index];
    return {.counter = counters[index],
            .limit = statuses[index].limit,
            .kind = statuses[index].kind(),
            .meter = meter(index),
            .holder = {.caller = claim.caller,
                       .group = claim.group,
                       .lease_s = claim.rule->lease_s,
                       .expected_cost = claim.rule->expected_cost,
                       .rule = counters[index].label.rule()},
            .beside = claim.beside,
            .is_billed = statuses[index].unit != LimitUnit::requests && is_longest(index)};
  }
};

/// The amount for limits in `unit`: the one with this unit, else the one without any; null if there is none.
inline const CallCost* cost_in(LimitUnit unit, std::span<const CallCost> costs) {
  const CallCost* bare = nullptr;
  for (const CallCost& cost : costs) {
    if (cost.unit == unit) return &cost;
    if (!cost.unit && bare == nullptr) bare = &cost;
  }
  return bare;
}

}  // namespace starling
