#include "chaos/cost_checks.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace starling::sim {
namespace {

bool has_moved_or_lapsed(const PoolCall& call) {
  const auto is_break = [](const Contact& before, const Contact& after) {
    return before.origin != after.origin || after.at - before.at > std::chrono::seconds(11);
  };
  return std::ranges::adjacent_find(call.renewals, is_break) != call.renewals.end();
}

}  // namespace

void CostChecks::check() {
  for (const PoolCall& call : calls_) {
    const bool is_reported = !call.reports.empty();
    const std::int64_t least = is_reported && !may_be_missing(call) ? 1 : 0;
    const std::int64_t most = may_count_again(call) ? std::ssize(call.bookings) : (is_reported ? 1 : 0);
    if (least == 1 && most == 1) {
      ++chances_.costs;
      if (call.reports.size() > 1) ++chances_.repeated;
      if (has_moved_or_lapsed(call)) ++chances_.moved;
    }

    for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
      const std::int64_t times = times_counted(node, call);
      if (least <= times && times <= most) continue;
      return simulation_.fail_check(fmt::format(
          "costs: node {} has the cost of call {} {} times, after {} reports of which {} were booked", node,
          call.number, times, call.reports.size(), call.bookings.size()));
    }
  }
}

bool CostChecks::may_be_missing(const PoolCall& call) const {
  // A full table refuses amounts, and counts of peers (protocol/README.md, "Full tables").
  if (excuses_.last_full_table() >= call.reports.front().at) return true;

  // A clock that is wrong by a day can forget a bill. One that is wrong by hours can book the cost on another
  // day (docs/accuracy.md, "Faults").
  if (excuses_.last_wrong_day() >= call.reports.front().at) return true;
  const WallTime wall = simulation_.wall(0);
  const std::uint32_t day_s = pool_.bills.limits.front().window_s;
  return std::ranges::any_of(call.bookings, [&](const Contact& booking) {
    return excuses_.may_have_lost(booking.origin, booking.at) ||
           Window::at(wall + booking.skew, day_s) != Window::at(wall, day_s);
  });
}

/// Two nodes have taken the lease. It counts twice if one of them stops before they hear of each other, or if
/// twice its time passes (protocol/README.md, "Two faults at once").
bool CostChecks::may_count_again(const PoolCall& call) const {
  if (call.bookings.size() < 2) return false;
  const Instant first_at = call.bookings.front().at;
  const Instant last_at = call.bookings.back().at;
  if (excuses_.healthy_since() > first_at + 2 * pool_.lease()) return true;

  // A stalled gateway can repeat its report after the mark has expired (the same page, "Calls").
  if (last_at > first_at + 2 * pool_.lease()) return true;

  // The marks may be in windows that the other node does not keep, or that its table has refused.
  if (std::max(excuses_.last_wrong_clock(), excuses_.last_full_table()) >= first_at) return true;
  return std::ranges::any_of(
      call.bookings, [&](const Contact& booking) { return excuses_.may_have_lost(booking.origin, last_at); });
}

std::int64_t CostChecks::times_counted(NodeIndex node, const PoolCall& call) {
  const BillDigit digit(call.number);
  const Entry entry{.key = Pool::account_key, .value = digit.account};
  const Descriptor descriptor{.entries = std::span(&entry, 1)};
  const WallTime wall = simulation_.wall(node);
  const Window today = Window::at(wall, pool_.bills.limits.front().window_s);

  for (const CounterView& bill :
       simulation_.engine(node).admin().counters({.descriptors = std::span(&descriptor, 1), .hits = 0}, wall))
    if (bill.window_id == today.id.value)
      return static_cast<std::int64_t>(digit.times_in(bill.charged) - digit.times_in(bill.refunded));
  return 0;
}

}  // namespace starling::sim
