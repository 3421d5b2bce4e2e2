#include "usage/call_ages.hpp"

namespace starling {
namespace {

/// A share is twice the time in milliseconds. It has this bit once that call has ended, and no other is old.
constexpr Hits has_ended_bit = 1;

}  // namespace

void CallAges::add(const CounterId& begun, WallTime began_at, WallTime wall, CounterTable& counters) {
  old_calls_.emplace(begun, began_at);
  publish(begun, wall, counters);
}

void CallAges::remove(const CounterId& begun, WallTime began_at, WallTime wall, CounterTable& counters) {
  old_calls_.erase(old_calls_.find({begun, began_at}));
  publish(begun, wall, counters);
}

void CallAges::publish(const CounterId& begun, WallTime wall, CounterTable& counters) {
  const CounterId id = oldest_call_of(begun);
  const Hits published = counters.own_hits(counters.find(id));
  const auto first = old_calls_.lower_bound({begun, WallTime::min()});
  const bool has_old_call = first != old_calls_.end() && first->first == begun;

  const Hits share = has_old_call ? 2 * ms_since_epoch(first->second) : published | has_ended_bit;
  if (share > published) charges_.raise(id, share - published, 0, wall, counters);
}

std::optional<WallTime> CallAges::oldest(OriginIndex lender, const CounterId& begun,
                                         const CounterTable& counters) {
  const Hits share = counters.hits_by(counters.find(oldest_call_of(begun)), lender);
  if (share == 0 || (share & has_ended_bit) != 0) return std::nullopt;
  return WallTime{std::chrono::milliseconds(share / 2)};
}

}  // namespace starling
