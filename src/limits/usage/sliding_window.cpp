#include "usage/sliding_window.hpp"

#include <algorithm>

namespace starling {
namespace {

/// Hits times milliseconds: more than 64 bits.
__extension__ using Wide = unsigned __int128;

/// An eighth of a hit, in hits times milliseconds. Exact: a window has whole seconds.
constexpr std::uint64_t eighth(std::uint64_t length_ms) {
  return length_ms / 8;
}

/// What a window with `hits` weighs when `tail_ms` of it are inside the last window length.
Hits weight(Hits hits, Hits limit, std::uint64_t tail_ms, std::uint64_t length_ms) {
  const Hits sliding = std::min(hits, limit);
  const Wide share = (Wide{sliding} * tail_ms + eighth(length_ms)) / length_ms;
  return hits - sliding + static_cast<Hits>(share);
}

/// The longest tail of a window with `hits` that weighs no more than `allowed`; 0 if none does.
std::uint64_t longest_tail_ms(Hits hits, Hits limit, Hits allowed, std::uint64_t length_ms) {
  if (hits <= allowed) return length_ms;
  const Hits sliding = std::min(hits, limit);
  const Hits debt = hits - sliding;
  if (debt > allowed) return 0;
  // The inverse of `weight`: sliding * tail + eighth < (allowed - debt + 1) * length.
  const Wide below = Wide{allowed - debt + 1} * length_ms - eighth(length_ms);
  return static_cast<std::uint64_t>((below - 1) / sliding);
}

}  // namespace

Hits weighted_previous(Hits previous, const Window& window, WallTime wall, Hits limit) {
  if (previous == 0) return 0;
  // If the clock has jumped out of the window, use its end (no tail left) or its start (the whole previous
  // window).
  const std::uint64_t left_ms =
      std::min(window.end_ms() - std::min(window.end_ms(), ms_since_epoch(wall)), window.length_ms());
  return weight(previous, limit, left_ms, window.length_ms());
}

std::uint64_t sliding_wait_ms(const SlidingCounts& counts, Hits wanted, const Window& window, WallTime wall) {
  const std::uint64_t length_ms = window.length_ms();
  const std::uint64_t left_ms = window.remaining_ms(wall);
  if (counts.current <= wanted) {
    const std::uint64_t tail_ms =
        longest_tail_ms(counts.previous, counts.limit, wanted - counts.current, length_ms);
    return std::max<std::uint64_t>(left_ms > tail_ms ? left_ms - tail_ms : 0, 1);
  }
  // Not possible in this window. In the next one the hits of the current window slide out.
  return left_ms + length_ms - longest_tail_ms(counts.current, counts.limit, wanted, length_ms);
}

}  // namespace starling
