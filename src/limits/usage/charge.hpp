/// The counters that this node has raised, for the publication of their hits.
#pragma once

#include <chrono>
#include <cstdint>

#include <span>
#include <vector>

#include "base/ids.hpp"
#include "counter/counter_table.hpp"

namespace starling {

/// A counter that a decision raised, and the limit that applies to it. Gossip decides by these how soon the
/// hits must be sent. With a sliding window there is a second charge, for the counter of the previous window,
/// because its unsent hits affect the same limit.
struct Charge {
  CounterRow counter;
  Hits limit = 0;         ///< `hits_max` if no decision depends on these hits: the limit is used up
  bool is_first = false;  ///< these are this node's first hits in the counter
  /// How long the hits may stay unsent while the limit is far: until the window ends. 0 with a sliding
  /// window, because the hits still count after that.
  std::chrono::milliseconds wait_max{};
  std::uint8_t status = 0;  ///< index in the decision's `limits`
  /// Peers need these hits only to see that the counter reaches `limit`, so large clusters may hold more.
  bool may_hold = false;
};

class Charges {
 public:
  Charges() { all_.reserve(usual_max); }

  /// Adds to this node's share of a counter. `room`: how much more it may grow until peers must know; 0 sends
  /// it at once. False if the table has no space or the window is over.
  bool raise(const CounterId& id, Hits hits, Hits room, WallTime wall, CounterTable& counters) {
    const auto row = counters.add_own(id, hits, wall);
    if (!row) return false;
    add({.counter = *row,
         .limit = saturating_add(counters.value(*row), room),
         .wait_max = std::chrono::milliseconds(id.window.remaining_ms(wall))});
    return true;
  }
  void add(const Charge& charge) { all_.push_back(charge); }

  std::span<const Charge> all() const { return all_; }
  void clear() { all_.clear(); }

 private:
  static constexpr std::size_t usual_max = 512;  // so that a decision allocates nothing
  std::vector<Charge> all_;
};

}  // namespace starling
