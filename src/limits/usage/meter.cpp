#include "usage/meter.hpp"

#include <algorithm>

#include "usage/account.hpp"
#include "usage/sliding_window.hpp"
#include "usage/token_bucket.hpp"

namespace starling {

void Meter::measure(const Account& account, WallTime wall, const CounterTable& counters,
                    Balance& balance) const {
  if (is_bucket()) {
    TokenBucket bucket(bucket_, account.counter, wall, counters);
    bucket.assume_hits(
        saturating_sub(balance.current, balance.stored));  // those that a full table has refused
    balance = bucket.balance();
  }
  if (slides_)
    balance.slid_in = weighted_previous(balance.previous, account.counter.window, wall, account.limit);
}

std::uint64_t Meter::wait_ms(const Account& account, const Balance& balance, Hits wanted,
                             WallTime wall) const {
  const Window& window = account.counter.window;
  // A debt is forgotten after a whole window in which nothing has counted.
  if (is_bucket())
    return std::clamp<std::uint64_t>(TokenBucket::wait_ms(bucket_, balance, wanted), 1,
                                     window.remaining_ms(wall) + window.length_ms());
  if (!slides_) return window.remaining_ms(wall);
  return sliding_wait_ms({.previous = balance.previous, .current = balance.current, .limit = account.limit},
                         wanted, window, wall);
}

}  // namespace starling
