/// A counter that this node has raised, for the publication of its hits.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/ids.hpp"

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
};

}  // namespace starling
