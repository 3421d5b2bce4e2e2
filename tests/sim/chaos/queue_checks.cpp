#include "chaos/queue_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration bar_falls_in = milliseconds(400);
/// With a late timer.
constexpr Duration pause_below_bar = milliseconds(105);
/// Nodes count in whole milliseconds.
constexpr Duration rounding = milliseconds(2);
/// A claim, and its repetition if another request wanted the same slot.
constexpr int delays_to_begin = 8;
/// Peers notice a crash within 4 s, and then count the node's slots for 10 s (protocol/queue.md, "A node
/// goes"). A starting node counts them for 4 s.
constexpr Duration stop_delays_for = seconds(14);
constexpr Duration start_delays_for = seconds(4);
/// After its join, a node still has to meet the peers that it did not copy from.
constexpr Duration all_meet_within = seconds(1);

bool has_open_check(const PoolCall& call) {
  return call.state == PoolCall::State::waiting && !call.checks.empty() &&
         (call.tickets.empty() || call.tickets.back().at < call.checks.back().at);
}

Duration fallen(Duration bar, Duration age) {
  return bar * ((bar_falls_in - age) / milliseconds(1)) / (bar_falls_in / milliseconds(1));
}

}  // namespace

void QueueChecks::on_answer(const PoolCall& call, const Contact& answer, const CountedDecision& decision) {
  if (!decision.allowed) return check_end(call, answer, decision);
  idle_since_ = never;
  check_order(call, answer);
}

// The end of a wait.

void QueueChecks::check_end(const PoolCall& call, const Contact& answer, const CountedDecision& decision) {
  // A wait is the difference of two clocks (protocol/queue.md, "Gateway and node").
  const auto has_other_clock = [&](const Contact& contact) { return contact.skew != answer.skew; };
  if (std::ranges::any_of(call.checks, has_other_clock) || std::ranges::any_of(call.tickets, has_other_clock))
    return;

  if (decision.ticket != 0) {
    const Duration waited =
        call.tickets.empty() ? Duration{} : call.checks.back().at - call.tickets.front().at;
    if (waited > call.wait_max + rounding)
      simulation_.fail_check(fmt::format("queue: node {} lets request {} go on waiting after {} of {}",
                                         answer.node, call.number, text_of(waited), text_of(call.wait_max)));
    return;
  }

  ++chances_.ends;
  const Duration waited = answer.at - call.checks.front().at;
  if (waited + rounding < call.wait_max)
    simulation_.fail_check(fmt::format("queue: node {} denies request {} after {} of {}", answer.node,
                                       call.number, text_of(waited), text_of(call.wait_max)));
}

void QueueChecks::check_answered(const PoolCall& call) {
  const Contact& check = call.checks.back();
  if (excuses_.gone_at(check.origin) != never || simulation_.is_paused(check.node)) return;
  const Duration open_for = simulation_.now() - std::max(check.at, simulation_.awake_since(check.node));
  if (open_for > strict_wait_default + rounding)
    simulation_.fail_check(fmt::format("queue: node {} has not answered request {} for {}", check.node,
                                       call.number, text_of(open_for)));
}

// The order.

void QueueChecks::check_order(const PoolCall& call, const Contact& answer) {
  // A bar that is late or missing changes the order (protocol/queue.md, "The bar" and "Bounds").
  const Instant bars_since = answer.at - bar_falls_in;
  if (bars_since < std::max(excuses_.healthy_since(), excuses_.last_join() + all_meet_within) ||
      bars_since < excuses_.last_stop() || excuses_.may_lack_slots() || excuses_.has_wrong_times())
    return;

  const Duration waited = answer.at - call.checks.front().at;
  for (const PoolCall& other : calls_) {
    if (other.state != PoolCall::State::waiting || &other == &call) continue;
    const Duration least = wait_to_overtake(other, call.head_start, answer.node);
    if (wait_to_overtake(other, {}, answer.node) > Duration{}) {
      ++chances_.orders;
      if (other.head_start != call.head_start) ++chances_.head_starts;
    }
    if (waited + rounding >= least) continue;
    simulation_.fail_check(fmt::format(
        "order: node {} lets request {} begin after {} with a head start of {}, but request {} has waited {} "
        "with one of {}, and demands {}",
        answer.node, call.number, text_of(waited), text_of(call.head_start), other.number,
        text_of(answer.at - other.tickets.front().at), text_of(other.head_start), text_of(least)));
  }
}

/// How long a request with this head start must have waited to begin now at this node, before the waiting
/// one.
Duration QueueChecks::wait_to_overtake(const PoolCall& waiting, Duration head_start, NodeIndex node) const {
  const Instant now = simulation_.now();
  const Instant heard_by = now - excuses_.delay_to(node);
  const auto set = std::ranges::find_if(waiting.tickets.rbegin(), waiting.tickets.rend(),
                                        [&](const Contact& ticket) { return ticket.at <= heard_by; });
  if (set == waiting.tickets.rend()) return {};
  const Duration waited = set->at - waiting.tickets.front().at;
  const Duration age = now - set->at;

  // A request below the bar sets none. While it pauses, the bar may fall past it to a younger one.
  if (age >= bar_falls_in || waited <= highest_bar_for(waiting, set->at) + rounding) return {};

  // The bar is 0 when a window begins (protocol/queue.md, "The bar").
  const WallTime wall = simulation_.wall(0);
  const Window window = pool_.window_at(wall);
  if (milliseconds(window.length_ms() - window.remaining_ms(wall)) <= age + rounding) return {};

  // The head start does not fall with the bar, unless a request without one can reach the bar and set it.
  const Duration bar = waited + waiting.head_start;
  const Duration fallen_bar = fallen(bar, age + rounding);
  return fallen_bar > pool_.queue() ? fallen(bar - head_start, age + rounding) : fallen_bar - head_start;
}

/// The highest bar that other requests may have set, as this one read it at that time.
Duration QueueChecks::highest_bar_for(const PoolCall& reader, Instant at) const {
  Duration highest{};
  for (const PoolCall& other : calls_) {
    if (&other == &reader) continue;
    for (const Contact& set : other.tickets | std::views::reverse) {
      if (set.at + bar_falls_in < at) break;
      if (set.at > at) continue;
      const Duration bar = set.at - other.checks.front().at + other.head_start;
      highest = std::max(highest, fallen(bar - reader.head_start, at - set.at - rounding));
    }
  }
  return highest;
}

// Free slots.

void QueueChecks::check_waiting(Hits held_most) {
  const Instant now = simulation_.now();
  bool is_wanted = false;
  for (const PoolCall& call : calls_) {
    if (has_open_check(call)) check_answered(call);

    // The requests of a stalled gateway do not ask.
    if (call.state == PoolCall::State::waiting && !call.tickets.empty())
      is_wanted = is_wanted || has_open_check(call) || now <= call.tickets.back().at + pause_below_bar;
  }

  if (!is_wanted || held_most >= pool_.slots_count() || may_idle()) {
    idle_since_ = never;
    return;
  }
  if (idle_since_ == never) ++chances_.idle_slots;
  idle_since_ = std::min(idle_since_, now);

  // The bar of a request that has left must fall first (protocol/queue.md, "Bounds").
  if (now - idle_since_ > bar_falls_in + 2 * pause_below_bar + delays_to_begin * excuses_.delay())
    simulation_.fail_check(fmt::format("idle: requests have waited for {} while at most {} slots were taken",
                                       text_of(now - idle_since_), held_most));
}

bool QueueChecks::may_idle() const {
  const Instant now = simulation_.now();
  return now < excuses_.healthy_since() || now < excuses_.last_stop() + stop_delays_for ||
         now < excuses_.last_join() + start_delays_for || excuses_.may_lack_slots() ||
         excuses_.has_wrong_times() || excuses_.denies_for_broken_address();
}

}  // namespace starling::sim
