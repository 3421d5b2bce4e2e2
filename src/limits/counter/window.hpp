/// A window of time, aligned to the epoch: [id * length, (id + 1) * length).
///
/// Old windows are accepted by the clock. To accept this window and its two neighbors by id would keep the
/// counters of a day for three days. The previous calendar period stays in the table too: an archive of final
/// sums would be smaller, but would need its own repair and file, and would miss late costs.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <limits>
#include <utility>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace starling {

/// From this length on, a node continues the counts of one that has left.
/// Shorter windows end before many nodes have restarted. They also include those about calls, in which each
/// node must count as itself.
inline constexpr std::uint32_t long_window_s = 2 * 24 * 3600;

/// From this length on, the counts of a limit are saved for later runs.
inline constexpr std::uint32_t saved_window_s_min = 3600;

/// From this length on, the hits of a window are a *budget*, which a rollout must not reset.
inline constexpr std::uint32_t budget_window_s_min = 24 * 3600;

inline constexpr std::uint32_t window_s_min = 1;
inline constexpr std::uint32_t window_s_max = 366U * 24 * 3600;  ///< a year

struct Window {
  std::uint32_t length_s = window_s_min;  ///< seconds, in [window_s_min, window_s_max]
  WindowId id{};

  static constexpr Window at(WallTime wall, std::uint32_t length_s) {
    const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
    // Until 2106 a 32-bit division is enough, which takes half the time.
    const bool is_short = now_s <= std::numeric_limits<std::uint32_t>::max();
    return {length_s, WindowId{is_short ? static_cast<std::uint32_t>(now_s) / length_s : now_s / length_s}};
  }

  constexpr std::uint64_t length_ms() const { return std::uint64_t{length_s} * 1000; }
  constexpr std::uint64_t end_ms() const { return (id.value + 1) * length_ms(); }

  /// Milliseconds until the window ends, at least 1: after 0 ms a client would retry within the same window.
  constexpr std::uint64_t remaining_ms(WallTime wall) const {
    const std::uint64_t now_ms = ms_since_epoch(wall);
    return end_ms() > now_ms ? end_ms() - now_ms : 1;
  }

  friend constexpr auto operator<=>(const Window&, const Window&) = default;

  template <class H>
  friend H AbslHashValue(H state, const Window& window) {
    return H::combine(std::move(state), window.length_s, window.id);
  }
};

/// The lengths of the windows with calendar periods, and of those with their corrections. They are explained
/// and checked in `rules/limit_window.hpp`.
inline constexpr std::array<std::uint32_t, 8> lengths_kept_longer_s{
    93'601, 93'607, 612'001, 612'007, 2'685'601, 2'685'607, 31'622'397, 31'622'399};
constexpr bool is_kept_longer(std::uint32_t length_s) {
  return length_s >= lengths_kept_longer_s.front() &&
         std::find(lengths_kept_longer_s.begin(), lengths_kept_longer_s.end(), length_s) !=
             lengths_kept_longer_s.end();
}

/// Decides which windows' counts are accepted, and how long they are kept.
///
/// A window is kept for one more length after its end, because a sliding window includes it with a weight,
/// plus the clock skew that is allowed between nodes. A future window is accepted if it is at most 1 +
/// ceil(skew / length) windows ahead.
///
/// Windows with calendar periods are kept for another length, so that a period can be exported during all of
/// the next one.
struct WindowRetention {
  std::chrono::milliseconds skew_max{1000};

  /// Until then decisions may need the window. Nodes without a roster keep no window longer.
  constexpr std::uint64_t needed_until_ms(const Window& window) const {
    return window.end_ms() + window.length_ms() + static_cast<std::uint64_t>(skew_max.count());
  }
  constexpr std::uint64_t expires_ms(const Window& window) const {
    return needed_until_ms(window) + (is_kept_longer(window.length_s) ? window.length_ms() : 0);
  }

  /// True if the counts of the window are not needed any more. A window that `accepts` refuses is either over
  /// or too far in the future.
  constexpr bool is_over(const Window& window, WallTime wall) const {
    if (window.length_s < window_s_min || window.length_s > window_s_max) return false;
    const std::uint64_t current = Window::at(wall, window.length_s).id.value;
    return window.id.value <= current && ms_since_epoch(wall) >= expires_ms(window);
  }

  constexpr bool accepts(const Window& window, WallTime wall) const {
    if (window.length_s < window_s_min || window.length_s > window_s_max) return false;
    const std::uint64_t current = Window::at(wall, window.length_s).id.value;
    const auto skew_ms = static_cast<std::uint64_t>(skew_max.count());
    const std::uint64_t ahead_max = 1 + (skew_ms + window.length_ms() - 1) / window.length_ms();
    // The bound on `id` comes first: it keeps the product in expires_ms from overflowing.
    if (window.id.value > current + ahead_max) return false;
    if (ms_since_epoch(wall) < needed_until_ms(window)) [[likely]]
      return true;
    return ms_since_epoch(wall) < expires_ms(window);
  }
};

}  // namespace starling
