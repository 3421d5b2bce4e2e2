/// The counters about calls that are running. Gossip sends them like any others, and nodes that do not know
/// what they are store them and pass them on.
///
/// Counters only grow, so what runs is a difference: the calls that have begun minus those that have ended.
/// Both are counted in the window in which the call began. The windows are at least as long as a call may
/// take, and only the current and the previous one are looked at. So a call whose end is never reported is
/// forgotten by itself.
#pragma once

#include <cstdint>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "counter/counter_table.hpp"
#include "rules/limit_window.hpp"

namespace starling {

/// What such a counter counts for a caller under one rule.
enum class CallCount : std::uint64_t {
  /// Of a rule with `at_once`. Each node counts only its own calls, and their ends under `ended_of`.
  begun = std::uint64_t{1} << 32,  // larger than any window length, which is hashed in the same place
  // Of a rule with `expected_cost`. `opened` has `ended_of` too; any node may count in `closed`.
  opened,
  closed,
  // Also of all callers of a group together.
  known_costs,  ///< calls whose cost was reported
  cost,         ///< what these have cost
};

/// Costs are remembered for longer than calls: the mean of a hundred calls is still wrong by a tenth.
inline constexpr std::uint32_t cost_window_s = 607;

/// `caller`: `PrincipalHasher::state` of the caller, or of the rule.
inline CounterId call_counter(const KeyedHash& hash, std::uint64_t caller, CallCount what, Window window) {
  return {.key = CounterKey{hash(caller, static_cast<std::uint64_t>(what))}, .window = window};
}

/// The calls in `begun` that have ended.
constexpr CounterId ended_of(CounterId begun) {
  begun.key.value ^= 0x656E'6465'6463'616C;  // "endedcal"; must never change
  return begun;
}

}  // namespace starling
