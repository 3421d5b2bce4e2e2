#include "usage/receipts.hpp"

#include <algorithm>
#include <utility>

namespace starling {

void Receipts::take_back(Booking booking, Usage& usage, const ClusterState& around, CounterTable& counters) {
  if (const auto rest = std::exchange(booking.rest, {})) booking.hits -= std::exchange(rest->hits, 0);
  if (booking.hits == 0) return;
  if (booking.is_refund)
    usage.charge(booking.account, booking.hits, around, counters);
  else
    usage.give_back(booking.account, booking.hits, Refunds::charge_awaited, around, counters);
  usage.send_at_once(booking.account, counters);  // until then a kill leaves both counts
}

void Receipts::keep(const LeaseMark& mark, std::vector<Booking> bookings, bool is_partial, Instant until) {
  bookings_count_ += std::max<std::size_t>(bookings.size(), 1);
  by_mark_[mark.key].push_back(
      {.bit = mark.bit, .until = until, .bookings = std::move(bookings), .is_partial = is_partial});
  order_.emplace_back(until, mark.key);
  while (bookings_count_ > bookings_max) forget_oldest();
}

bool Receipts::has(const LeaseMark& mark) const {
  const auto found = by_mark_.find(mark.key);
  return found != by_mark_.end() && std::any_of(found->second.begin(), found->second.end(),
                                                [&](const Receipt& each) { return each.bit == mark.bit; });
}

void Receipts::forget_oldest() {
  const auto found = by_mark_.find(order_.front().second);
  std::vector<Receipt>& receipts = found->second;
  bookings_count_ -= std::max<std::size_t>(receipts.front().bookings.size(), 1);
  receipts.erase(receipts.begin());
  if (receipts.empty()) by_mark_.erase(found);
  order_.pop_front();
}

void Receipts::settle(const YieldsTo& yields_to, Usage& usage, const ClusterState& around,
                      CounterTable& counters) {
  for (const Rival& rival : rivals_) {
    const auto found = by_mark_.find(rival.mark);
    if (found == by_mark_.end()) continue;
    for (Receipt& receipt : found->second) {
      // After `until` our mark may have expired. The rival has then counted a late repeat, not the same
      // report.
      if ((receipt.bit & rival.bits) == 0 || receipt.until <= around.now) continue;
      if (!receipt.is_partial && !yields_to(rival.origin)) continue;
      receipt.bit = 0;
      for (const Booking& booking : receipt.bookings) take_back(booking, usage, around, counters);
    }
  }
  rivals_.clear();
  while (!order_.empty() && order_.front().first <= around.now) forget_oldest();
}

}  // namespace starling
