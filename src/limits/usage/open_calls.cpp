#include "usage/open_calls.hpp"

#include <algorithm>
#include <chrono>

#include "usage/call_counters.hpp"

namespace starling {
namespace {

std::uint64_t mark_key(const KeyedHash& hash, OriginId lender, std::uint64_t number, OpenCalls::Mark mark) {
  const std::uint64_t which = number / OpenCalls::calls_per_mark;
  return hash(lender.value, static_cast<std::uint64_t>(mark) << 56 | which);
}

Window window_of(const Lease& lease) {
  const WallTime taken{std::chrono::seconds(lease.taken_s)};
  return Window::at(taken, call_window_s(lease.lease_s));
}

}  // namespace

CounterId OpenCalls::mark_of(const KeyedHash& hash, const Lease& lease, Mark mark) {
  return {.key = CounterKey{mark_key(hash, lease.lender, lease.number, mark)}, .window = window_of(lease)};
}

CounterId OpenCalls::refund_of(const KeyedHash& hash, const Lease& lease, CounterKey charged) {
  const std::uint64_t call = hash(lease.lender.value, ~lease.number);
  return {.key = CounterKey{hash(call, charged.value)}, .window = window_of(lease)};
}

std::uint64_t OpenCalls::key_of(std::uint64_t number, Mark mark) const {
  return mark_key(hash_, self_, number, mark);
}

void OpenCalls::begin(std::uint64_t number, Call&& call, Instant now) {
  if (call.taken.empty() || calls_.size() >= calls_max) return;  // then its windows free what it holds
  call.until = now + std::chrono::seconds(call.lease_s);
  ends_.emplace(call.until, number);
  calls_.emplace(number, std::move(call));
  const std::uint64_t first = number - number % calls_per_mark;
  if (open_in_mark_[first]++ != 0) return;
  for (const Mark mark : {Mark::ended, Mark::refunded})
    watched_[key_of(first, mark)] = {.first = first, .mark = mark};
}

OpenCalls::Call OpenCalls::end(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return {};
  Call call = std::move(found->second);
  calls_.erase(found);
  ends_.erase({call.until, number});
  const std::uint64_t first = number - number % calls_per_mark;
  if (--open_in_mark_[first] == 0) {
    open_in_mark_.erase(first);
    for (const Mark mark : {Mark::ended, Mark::refunded}) watched_.erase(key_of(first, mark));
  }
  return call;
}

std::optional<std::uint64_t> OpenCalls::next_overdue(Instant now) const {
  if (ends_.empty() || ends_.begin()->first > now) return std::nullopt;
  return ends_.begin()->second;
}

void OpenCalls::look_for_marks(CounterKey key, Hits hits) {
  const auto found = watched_.find(key.value);
  if (found == watched_.end()) return;
  const auto& [first, mark] = found->second;
  for (std::uint64_t number = first; number < first + calls_per_mark; ++number) {
    if ((hits & bit_of(number)) == 0 || !calls_.contains(number)) continue;
    const auto known = std::find_if(returned_.begin(), returned_.end(),
                                    [&](const Returned& each) { return each.number == number; });
    Returned& returned =
        known == returned_.end() ? returned_.emplace_back(Returned{.number = number}) : *known;
    returned.gives_back = returned.gives_back || mark == Mark::refunded;
  }
}

}  // namespace starling
