#include "limiter/doubt.hpp"

#include <utility>

namespace starling {
namespace {

/// A client may have sent so many requests before it reads the first denial.
constexpr Hits parallel_requests_max = 10;
/// Where a node cannot tell how much a caller may send, a flood begins at this multiple of the limit.
constexpr Hits flood_factor = 10;

/// Failures are the client's own, however late they are counted.
bool suffers_from_delay(const AppliedLimit& limit) {
  return limit.rule->count_statuses.empty();
}

/// True if the request has arrived in an earlier window, and now takes room from its caller in this one.
bool has_slipped(const AppliedLimit& limit, const ClusterState& cluster) {
  const Window& window = limit.counter.window;
  const std::chrono::milliseconds age(window.length_ms() - window.remaining_ms(cluster.wall));
  return !limit.meter.is_bucket() && cluster.held_up_for > age;
}

bool is_late_for(const AppliedLimit& limit, const ClusterState& cluster) {
  const Duration delay = std::max(cluster.paused_for, cluster.held_up_for);
  if (delay == Duration::zero() || !suffers_from_delay(limit)) return false;
  return delay > Doubt::harmless_delay(limit.span_ms()) || has_slipped(limit, cluster);
}

CounterId late_mark_of(const AppliedLimit& limit, WallTime wall) {
  return late_mark_in(Window::at(wall, static_cast<std::uint32_t>(divided_up(limit.span_ms(), 1000))));
}

/// A mark casts doubt on its window and the next one.
bool is_marked(const CounterId& mark, const CounterTable& counters) {
  return counters.find(mark) != no_counter_row || counters.find(mark.previous()) != no_counter_row;
}

bool has_late_hits(const AppliedLimit& limit, WallTime wall, const CounterTable& counters) {
  return suffers_from_delay(limit) && is_marked(late_mark_of(limit, wall), counters);
}

/// A bucket takes the hits of a clock that is ahead for a debt.
bool suffers_from_skew(const AppliedLimit& limit, std::uint32_t skew_ms) {
  return limit.meter.is_bucket() && skew_ms > limit.span_ms() / 10;
}

/// Such hits keep their date when the clock is corrected, and so does their mark. A request that has waited
/// for a claim is also denied for hits of the next window (`strict/arrival_room.hpp`).
bool has_early_hits(const AppliedLimit& limit, const CounterTable& counters) {
  if (!limit.meter.is_bucket()) return false;
  Window next = limit.counter.window;
  ++next.id.value;
  return is_marked(early_mark_in(limit.counter.window), counters) ||
         counters.find(early_mark_in(next)) != no_counter_row;
}

/// True if hits of that moment can be in the count. A bucket carries its level into the next window.
bool reaches_back_to(std::optional<Instant> moment, const AppliedLimit& limit, const ClusterState& cluster) {
  if (!moment) return false;
  const Window& window = limit.counter.window;
  const std::uint64_t age_ms = limit.meter.is_bucket()
                                   ? 2 * window.length_ms()
                                   : window.length_ms() - window.remaining_ms(cluster.wall);
  return cluster.now - *moment <= std::chrono::milliseconds(age_ms);
}

/// The requests that the limit allows in one window of its counter.
Hits requests_per_window(const AppliedLimit& limit) {
  const Bucket& bucket = limit.meter.bucket();
  const Hits hits =
      limit.meter.is_bucket() ? bucket.rate * bucket.window_s() / bucket.per_s : limit.status.limit;
  return hits / limit.needed();
}

}  // namespace

void Doubt::on_changes(std::uint64_t changes_count, Instant now) {
  if (std::exchange(changes_count_, changes_count).value_or(changes_count) != changes_count)
    changed_at_ = now;
}

void Doubt::on_request(const AppliedLimits& applied, std::uint64_t changes_count, const ClusterState& cluster,
                       CounterTable& counters) {
  on_changes(changes_count, cluster.now);
  for (const AppliedLimit& limit : applied.all) {
    if (!can_ban(limit)) continue;
    if (limit.judged.balance.current == 0 && reaches_back_to(disturbed_until_, limit, cluster)) {
      first_hits_.resize(slots_count);
      first_hits_[limit.counter.key.value % slots_count] = {.key = limit.counter.key, .at = cluster.now};
    }
    if (is_late_for(limit, cluster)) raise(late_mark_of(limit, cluster.wall), cluster.wall, counters);
    if (!suffers_from_skew(limit, cluster.clock_lead_ms)) continue;
    if (const CounterId mark = early_mark_in(limit.counter.window); raise(mark, cluster.wall, counters))
      early_marks_.push_back(mark);
  }
}

/// Peers must get the mark before the hits. Without a hit of its own it would not be urgent.
bool Doubt::raise(const CounterId& mark, WallTime wall, CounterTable& counters) {
  return counters.find(mark) == no_counter_row && charges_.raise(mark, 1, 0, wall, counters);
}

std::span<const Charge> Doubt::repeat_early_marks(WallTime wall, CounterTable& counters) {
  charges_.clear();
  std::erase_if(early_marks_, [&](const CounterId& mark) {
    if (counters.find(mark) == no_counter_row) return true;
    const bool is_next = mark.previous().window == Window::at(wall, mark.window.length_s);
    return is_next && charges_.raise(mark, 1, 0, wall, counters);
  });
  return charges_.all();
}

bool Doubt::spares(const AppliedLimit& limit, const ClusterState& cluster, const CounterTable& counters) {
  if (!would_spare(limit, cluster, counters)) return false;
  if (is_late_for(limit, cluster)) return true;

  denials_.resize(slots_count);
  denials_[limit.counter.key.value % slots_count] = {
      .counter = limit.counter, .limit = limit.status.limit, .count = denials_count(limit) + 1};
  return true;
}

bool Doubt::would_spare(const AppliedLimit& limit, const ClusterState& cluster,
                        const CounterTable& counters) const {
  // Any number of late requests can have piled up.
  return is_late_for(limit, cluster) || denials_count(limit) < honest_denials_max(limit, cluster, counters);
}

Hits Doubt::denials_count(const AppliedLimit& limit) const {
  if (denials_.empty()) return 0;
  const Denials& denials = denials_[limit.counter.key.value % slots_count];
  return denials.counter == limit.counter && denials.limit == limit.status.limit ? denials.count : 0;
}

Hits Doubt::honest_denials_max(const AppliedLimit& limit, const ClusterState& cluster,
                               const CounterTable& counters) const {
  const Hits one_window = std::max(requests_per_window(limit), parallel_requests_max);
  const Balance& balance = limit.judged.balance;
  const bool is_estimate = limit.has_slid_failures ||
                           (limit.meter.slides() && balance.current + limit.needed() <= limit.status.limit);
  if (peer_rules_ == PeerRules::newer) return flood_factor * one_window;
  if (suffers_from_skew(limit, cluster.clock_gap_ms)) return flood_factor * one_window;
  if (limit.has_slid_failures && (limit.meter.is_bucket() || balance.previous >= limit.status.limit))
    return 2 * one_window;
  if (is_estimate) return flood_factor * one_window;
  if (is_disturbed(limit, cluster)) return one_window;
  if (has_late_hits(limit, cluster.wall, counters) || has_early_hits(limit, counters)) return one_window;
  // Overrides may change every second, each for one caller. So only a count above the limit shows a drop.
  const bool has_dropped =
      balance.counted() > limit.status.limit && reaches_back_to(changed_at_, limit, cluster);
  return has_dropped || peer_rules_ == PeerRules::different ? parallel_requests_max : 0;
}

bool Doubt::is_disturbed(const AppliedLimit& limit, const ClusterState& cluster) const {
  if (!reaches_back_to(disturbed_until_, limit, cluster)) return false;
  if (first_hits_.empty()) return true;
  const FirstHit& first = first_hits_[limit.counter.key.value % slots_count];
  return first.key != limit.counter.key || first.at <= disturbed_until_;
}

}  // namespace starling
