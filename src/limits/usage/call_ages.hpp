/// Tells all nodes how old the calls are that hold a caller's slots, so that an operator can see at any node
/// that a gateway has lost some.
///
/// Only the lender knows when a call began. For each counter of begun calls, it publishes when the oldest of
/// its running ones did. That time only grows, as gossip demands. Young calls are left out, so that short
/// ones cost nothing. Calls that their gateways renew are left out too, because they cannot be lost.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "usage/charge.hpp"

namespace starling {

class CallAges {
 public:
  static constexpr Duration old_after = std::chrono::seconds(10);

  /// `charges` must outlive this.
  explicit CallAges(Charges& charges) : charges_(charges) {}

  /// A call that is counted in `begun` has run for `old_after`.
  void add(const CounterId& begun, WallTime began_at, WallTime wall, CounterTable& counters);
  /// A call that was added has ended.
  void remove(const CounterId& begun, WallTime began_at, WallTime wall, CounterTable& counters);

  /// When the oldest call of this lender in `begun` began; nothing if it has no old call there.
  static std::optional<WallTime> oldest(OriginIndex lender, const CounterId& begun,
                                        const CounterTable& counters);

 private:
  void publish(const CounterId& begun, WallTime wall, CounterTable& counters);

  Charges& charges_;
  std::multiset<std::pair<CounterId, WallTime>> old_calls_;
};

}  // namespace starling
