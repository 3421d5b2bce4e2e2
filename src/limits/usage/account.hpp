/// One caller under one limit, and what it has used of it.
#pragma once

#include <cstdint>

#include "base/ids.hpp"
#include "counter/counter_table.hpp"
#include "starling/request.hpp"
#include "usage/meter.hpp"

namespace starling {

/// A caller under one rule, as the counters about its calls name it.
struct Holder {
  std::uint64_t caller = 0;   ///< `PrincipalHasher::state` with the caller's values
  std::uint64_t group = 0;    ///< a hash of the callers that learn their mean cost together
  std::uint32_t lease_s = 0;  ///< 0: the rule gives no leases
  Hits expected_cost = 0;     ///< 0: running calls hold nothing
  RuleTag rule = {};

  friend bool operator==(const Holder&, const Holder&) = default;
};

struct Account {
  CounterId counter;  ///< of the charges; with `at_once`, of the calls that have begun
  Hits limit = 0;
  LimitKind kind = LimitKind::fixed;
  Meter meter = {};
  Holder holder = {};
  /// Not 0: the key of a second counter, whose hits count too (`limiter/limit_finder.hpp`).
  CounterKey beside = {};
  /// All limits of a rule count a cost, and `Spending` must do so once: with the longest, unless it is in
  /// requests.
  bool is_billed = false;

  bool has_second() const { return beside != CounterKey{}; }
  CounterId second() const { return {beside, counter.window, counter.label}; }
};

/// What is booked in one window.
struct Booked {
  Hits charged = 0;
  Hits refunded = 0;
  std::int64_t corrected = 0;

  /// Below 0 while a refund is here and its charge is not.
  std::int64_t signed_sum() const { return static_cast<std::int64_t>(charged - refunded) + corrected; }
  Hits sum() const { return signed_sum() < 0 ? 0 : static_cast<Hits>(signed_sum()); }
};

struct Balance {
  Hits stored = 0;    ///< the value of the counter, which is all that gossip knows of it
  Hits current = 0;   ///< `Booked::sum` of the window, the calls that run, or the hits missing in a bucket
  Hits previous = 0;  ///< the same of the window before, if the account slides
  Hits slid_in = 0;
  Hits held = 0;
  Hits running = 0;  ///< calls
  Hits mean = 0;     ///< what each of them holds
  std::uint64_t regained = 0;  ///< of a bucket: the `Ticks` by which `current` is rounded up

  Hits counted() const { return current + slid_in; }
  Hits used() const { return counted() + held; }
  /// The value of the counter at which `budget` is used up.
  Hits level(Hits budget) const { return saturating_sub(stored + budget, used()); }
};

}  // namespace starling
