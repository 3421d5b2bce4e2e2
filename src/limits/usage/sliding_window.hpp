/// Sliding windows, computed from windows that are aligned to the clock.
///
/// The last window length consists of the current window and the tail of the previous one. Of the previous
/// window only the number of hits is known. They are assumed to be spread evenly over it, so the tail counts
/// for its share of them. This share is rounded down, unless less than an eighth of a hit is missing to the
/// next whole hit.
///
/// L is the length of a window, N the limit, e the share of the current window that has passed, P and C are
/// the hits of the previous and the current window. A request of one hit passes while C + 1 + weight <= N.
///
/// How many hits an interval can contain. When the last request of the interval passed, weight > P * (1 - e)
/// - 7/8 and P <= N, so C + P < N * (1 + e) + 7/8. An interval of length s contains those C hits. It contains
/// the P hits only if it reaches back into the previous window (s >= e * L), and each earlier window has at
/// most N. So
///
///     hits in any interval of length s  <  N * (1 + s / L) + 7/8
///
/// A token bucket that holds N and is refilled at N per L admits the same number, up to less than one hit. (A
/// fixed window admits 2 * N at once.) With N = 1 two hits are always more than L / 8 apart.
///
/// What a steady caller gets. After a window with P <= N the k-th hit passes when e > (k - 7/8) / N. A caller
/// that sends more than 8/7 times as many requests as the limit allows has a request between that moment and
/// e = k / N, for each k. So it gets the whole limit in every window, whatever its phase. A caller that sends
/// exactly as many as the limit allows gets all of them in seven of eight phases. In the eighth it loses up
/// to one hit per window, unless it waits once for as long as a denial says: that ends this phase for good.
///
/// Why part of a hit is given up on both sides. Counts do not say where in its window a hit was. Assume that
/// after a window with N hits a rule admits one more hit from e on. If the N hits came at the end of their
/// window, N + 1 hits are only e * L apart. If they came at its start, the caller has waited for (1 + e) * L.
/// The difference is L for every rule. Without the 7/8, the N-th hit after a full window would pass at e = 1,
/// which is too late: a limit of 1 would admit 1 hit in two windows. With a whole hit instead of 7/8, a limit
/// of 1 would admit 2 hits at the same moment.
///
/// Debt. Costs that are reported afterwards can take a window above the limit. The part above the limit does
/// not slide out: it counts in full until the next window ends. So two successive windows have less than 2 *
/// N + c hits if each request that passes costs at most c in the end. After that the debt is forgotten,
/// because the counts are gone.
///
/// Costs above 1 that are known before the decision have the same bound. A caller whose requests cost c each
/// can lose up to c hits per window, because one request more would exceed the bound.
///
/// tests/unit/limits/usage/sliding_window_test.cpp checks all of this against logs of admissions.
///
/// Source: the approximation of Kong, Cloudflare and Envoy's local limiters.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "counter/window.hpp"

namespace starling {

/// How many hits of the window before `window` still count at `wall`. With `limit` = `hits_max` none of them
/// is debt.
Hits weighted_previous(Hits previous, const Window& window, WallTime wall, Hits limit = hits_max);

struct SlidingCounts {
  Hits previous = 0;
  Hits current = 0;
  Hits limit = hits_max;  ///< as for `weighted_previous`
};
/// Milliseconds, at least 1, until these counts weigh at most `wanted`, if no hits are added meanwhile.
std::uint64_t sliding_wait_ms(const SlidingCounts& counts, Hits wanted, const Window& window, WallTime wall);

}  // namespace starling
