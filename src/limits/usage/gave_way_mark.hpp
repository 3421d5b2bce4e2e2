/// How a node tells all others that it has dropped counters of an ended window, for lack of room.
///
/// A window gives way counter by counter, so its rest may be charges without their refunds. A node that joins
/// gets that rest and takes it for the whole. So after an edit of `algorithm` no node lets the window slide
/// in.
#pragma once

#include "counter/counter_table.hpp"

namespace starling {

/// A counter without hits, in the window after the one that has given way.
class GaveWayMark {
 public:
  static constexpr CounterId in(Window next) { return {.key = CounterKey{mark_key}, .window = next}; }
  static constexpr bool is_mark(CounterKey key) { return key.value == mark_key; }

 private:
  static constexpr std::uint64_t mark_key = 0x6761'7665'2077'6179;  // "gave way"; it must never change
};

}  // namespace starling
