#include "usage/open_calls.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "usage/lease_marks.hpp"

namespace starling {

void OpenCalls::begin(std::uint64_t number, Call&& call) {
  room_.take(call.rule);
  if (call.is_renewed) ++renewed_count_;
  for (const Hold& hold : call.holds) call.until = std::min({call.until, hold.until, hold.old_at});
  for (const Place& place : call.places) {
    call.until = std::min(call.until, place.until);
    hits_.on_opened(place.account.counter.key, place.hits);
  }
  ends_.emplace(call.until, number);

  // A number is used once, or the end of one call would free another.
  const bool is_new = calls_.emplace(number, std::move(call)).second;
  STARLING_CHECK(is_new && number < next_number_);

  const LeaseMark mark(hash_, self_, number);
  Watched& watched = watched_[mark.key];
  watched = {.first = number - number % LeaseMark::calls_count, .open = watched.open | mark.bit};
}

OpenCalls::Call OpenCalls::end(std::uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return {};
  Call call = std::move(found->second);
  calls_.erase(found);
  room_.give_back(call.rule);
  if (call.is_renewed) --renewed_count_;
  for (const Place& place : call.places) hits_.on_closed(place.account.counter.key, place.hits);
  ends_.erase({call.until, number});
  const LeaseMark mark(hash_, self_, number);
  Hits& open = watched_[mark.key].open;
  open &= ~mark.bit;
  if (open == 0) watched_.erase(mark.key);
  return call;
}

std::optional<std::uint64_t> OpenCalls::next_overdue(Instant now) const {
  if (ends_.empty() || ends_.begin()->first > now) return std::nullopt;
  return ends_.begin()->second;
}

std::vector<std::uint64_t> OpenCalls::begun_by(const absl::flat_hash_map<CounterKey, WallTime>& times) const {
  const auto is_meant = [&](const Hold& hold) {
    const auto time = times.find(hold.begun.key);
    return time != times.end() && hold.began_at <= time->second;
  };
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, call] : calls_)
    if (std::ranges::any_of(call.holds, is_meant)) numbers.push_back(number);

  // The order of the map differs from run to run, and a simulation must not.
  std::ranges::sort(numbers);
  return numbers;
}

void OpenCalls::look_for_marks(CounterKey key, Hits hits) {
  const auto found = watched_.find(key);
  if (found == watched_.end()) return;
  const auto& [first, open] = found->second;
  for (std::uint64_t number = first; number < first + LeaseMark::calls_count; ++number)
    if ((LeaseMark::ended_in(hits) & open & LeaseMark::bit_of(number)) != 0) returned_.push_back(number);
}

}  // namespace starling
