#include "usage/meter.hpp"

#include "usage/account.hpp"
#include "usage/sliding_window.hpp"

namespace starling {

void Meter::measure(const Account& account, WallTime wall, Balance& balance) const {
  if (slides_)
    balance.slid_in = weighted_previous(balance.previous, account.counter.window, wall, account.limit);
}

std::uint64_t Meter::wait_ms(const Account& account, const Balance& balance, Hits wanted,
                             WallTime wall) const {
  const Window& window = account.counter.window;
  if (!slides_) return window.remaining_ms(wall);
  return sliding_wait_ms({.previous = balance.previous, .current = balance.current, .limit = account.limit},
                         wanted, window, wall);
}

}  // namespace starling
