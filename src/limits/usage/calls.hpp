/// Counts calls while they run, for rules that limit how many of them run at the same time (`at_once`), and
/// for those whose calls have a cost that is known only at the end (`expected_cost`).
///
/// **At the same time.** Each node counts the calls that it has permitted, and their ends. What runs is the
/// difference, summed over the nodes that are alive. The calls of a dead node do not count: nobody could end
/// them.
///
/// **Costs.** A limit that only looks at costs that are known lets many calls pass at once, which together
/// cost many times the limit. Reserving the highest possible cost blocks most of the limit. So a running call
/// counts as what calls cost in the mean: those of the caller, and as long as there are few, those of the
/// rule. Any node can be told a cost, and all know the same sums. Gateways that know no leases report only a
/// cost, so which of the caller's calls has ended is not known, and need not be.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "base/time.hpp"
#include "counter/counter_table.hpp"
#include "usage/call_counters.hpp"
#include "usage/charge.hpp"
#include "usage/cluster_state.hpp"
#include "usage/lease.hpp"

namespace starling {

class Calls {
 public:
  /// The number in the file counts as much as this many calls of the rule, and what they cost in the mean as
  /// much as that many of the caller.
  static constexpr double weight_of_file = 30;
  static constexpr double weight_of_rule = 20;

  explicit Calls(const KeyedHash& hash) : hash_(hash) {}

  CounterId begun(std::uint64_t caller, std::uint32_t lease_s, WallTime wall) const {
    return call_counter(hash_, caller, CallCount::begun, Window::at(wall, call_window_s(lease_s)));
  }
  /// How many calls run that were counted in `begun`, or in the window before it.
  static Hits running(const CounterId& begun, const ClusterState& around, const CounterTable& counters);
  /// One call less.
  void end(const CounterId& begun, Hits limit, const ClusterState& around, CounterTable& counters);

  struct Expected {
    Hits mean = 0;     ///< cost of a call
    Hits running = 0;  ///< calls whose cost is not known yet
    Hits held() const { return static_cast<Hits>(static_cast<double>(mean) * static_cast<double>(running)); }
  };
  /// `first`: the mean as long as no cost is known.
  Expected expected(const LeasedBudget& budget, Hits first, WallTime wall,
                    const CounterTable& counters) const;
  /// One call more. `remaining`: of the tightest limit.
  void open(const LeasedBudget& budget, const Expected& expected, Hits remaining, WallTime wall,
            CounterTable& counters);
  /// One call less. `began`: when, if a lease says so. `cost`: nothing if it stays unknown.
  void close(const LeasedBudget& budget, std::optional<Hits> cost, std::optional<WallTime> began,
             WallTime wall, CounterTable& counters);
  /// Counts a cost in all limits of the budget. False if one had no space.
  bool charge(const LeasedBudget& budget, Hits cost, WallTime wall, CounterTable& counters);

  /// Adds to a counter of this node. `remaining`: the hits that are left until other nodes must know.
  /// Returns what will be published, until the next call; null if there was no space.
  Charge* raise(const CounterId& id, Hits hits, Hits remaining, WallTime wall, CounterTable& counters);
  /// The counters that were raised since `clear`, to publish.
  std::span<const Charge> charges() const { return charges_; }
  void clear() { charges_.clear(); }

 private:
  CounterId of(std::uint64_t caller, CallCount what, Window window) const {
    return call_counter(hash_, caller, what, window);
  }
  /// What calls of a caller or of a rule have cost in the mean. `otherwise` counts as if `weight` calls had
  /// had this cost.
  double mean_cost(std::uint64_t caller, double otherwise, double weight, WallTime wall,
                   const CounterTable& counters) const;
  /// The sum of the current window and the one before.
  Hits recent(std::uint64_t caller, CallCount what, std::uint32_t length_s, WallTime wall,
              const CounterTable& counters) const;

  const KeyedHash& hash_;
  std::vector<Charge> charges_;
};

}  // namespace starling
