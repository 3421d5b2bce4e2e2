/// The calls of one limiter: those that the current request asks for or ends, and those that this node has
/// lent.
///
/// A request that passes a rule with `at_once`, `expected_cost` or `lease` begins a call, and its decision
/// has a lease. The gateway sends the lease back when the call has ended. `limiter_calls.cpp` has the steps.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "counter/counter_table.hpp"
#include "rules/rules.hpp"
#include "usage/calls.hpp"
#include "usage/lease.hpp"
#include "usage/open_calls.hpp"

namespace starling {

/// Totals since the start of the node.
struct CallTotals {
  std::uint64_t begun = 0;      ///< leases given out
  std::uint64_t ended = 0;      ///< leases taken back here, from whichever node
  std::uint64_t repeated = 0;   ///< leases that came once more
  std::uint64_t unknown = 0;    ///< texts that are no leases
  std::uint64_t expired = 0;    ///< calls of this node whose end was never reported
  std::uint64_t uncounted = 0;  ///< costs for which the table of counters had no space
};

class Leases {
 public:
  /// A caller under one rule that is concerned with calls.
  struct Called {
    const Rule* rule = nullptr;
    LeasedBudget budget;
    bool asks = false;         ///< for a new call
    std::optional<Hits> cost;  ///< of a call that has ended
    std::optional<Calls::Expected> expected = {};
    Hits remaining = hits_max;  ///< of the tightest limit
  };
  /// Hits to give back; of the counters with this key, or of all if it is 0.
  struct Refund {
    CounterKey key;
    Hits hits = 0;
  };
  /// Refunds of an ended call that another node has announced, but that have not arrived yet.
  struct Awaited {
    Lease lease;
    std::vector<OpenCalls::Taken> charged;
    Instant until;
  };
  static constexpr std::size_t called_max = 255;
  static constexpr std::size_t awaited_max = 1'000;
  static constexpr Duration refund_awaited = std::chrono::seconds(8);

  Leases(const KeyedHash& hash, OriginId self) : hash_(hash), self_(self), calls_(hash), open_(hash, self) {}

  /// Call before a request is matched.
  void begin(const Request& request, const CounterTable& counters) {
    if (is_busy_ || !request.lease.empty()) restart(request, counters);
  }
  /// True if the request is concerned with calls.
  bool is_busy() const { return is_busy_; }
  LeaseEnd end() const { return end_; }
  const Lease& lease() const { return lease_; }
  OriginId self() const { return self_; }

  /// Returns the index in `called`. The same caller and rule have one entry, whatever the descriptors.
  std::size_t note(const Called& called);
  std::vector<Called>& called() { return called_; }
  /// How many calls of the caller run, and what each of them will probably cost.
  const Calls::Expected& expected(std::size_t called, WallTime wall, const CounterTable& counters) const;

  /// Makes the lease of a call that was permitted now.
  std::string_view lend(std::vector<OpenCalls::Taken> taken, Instant now, WallTime wall);
  /// Tells all nodes that the lease has come back.
  void mark(const Lease& lease, OpenCalls::Mark mark, WallTime wall, CounterTable& counters);

  /// The cost in this unit that came with the lease, and that no descriptor reports.
  std::optional<Hits> told_cost(LimitUnit unit) const;
  std::vector<Refund>& refunds() { return refunds_; }
  std::vector<Awaited>& awaited() { return awaited_; }
  /// True if this node has something to free or to give back later.
  bool has_open() const { return open_.size() > 0 || !awaited_.empty(); }
  Calls& calls() { return calls_; }
  const Calls& calls() const { return calls_; }
  OpenCalls& open() { return open_; }
  const OpenCalls& open() const { return open_; }
  CallTotals& totals() { return totals_; }
  const CallTotals& totals() const { return totals_; }

 private:
  void restart(const Request& request, const CounterTable& counters);
  bool is_used_up(const CounterTable& counters) const;

  const KeyedHash& hash_;
  OriginId self_;
  Calls calls_;
  OpenCalls open_;
  CallTotals totals_;
  std::vector<Awaited> awaited_;
  // Of the current request.
  bool is_busy_ = false;
  LeaseEnd end_ = LeaseEnd::none;
  Lease lease_;  // that came with it
  mutable std::vector<Called> called_;
  std::vector<CallCost> costs_;
  std::vector<Refund> refunds_;
  Lease lent_;
  std::string text_;
};

}  // namespace starling
