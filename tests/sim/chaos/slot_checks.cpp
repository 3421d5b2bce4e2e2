#include "chaos/slot_checks.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The product's constants are repeated here, so that a wrong one there fails a check.
constexpr Duration lapse_after = seconds(10);
/// A starting node awaits renewals only this long (protocol/queue.md, "A node goes").
constexpr Duration awaited_for = seconds(4);
/// A claim can be this old when its request passes.
constexpr Duration claim_age_max = strict_wait_default;
/// A holder acts on news with its next tick.
constexpr Duration lets_go_within = milliseconds(250);

bool is_unreported(const PoolCall& call) {
  return !call.renewals.empty() && call.reports.empty();
}

}  // namespace

// The slots that must be held.

void SlotChecks::on_begin(const PoolCall& call, const Contact& answer, const CountedDecision& decision) {
  for (std::size_t i = 0; i < decision.limits.size(); ++i)
    if (decision.limits[i].kind() == LimitKind::at_once) key_ = decision.counters[i].key;

  const bool is_cut_off = excuses_.may_be_cut_off(answer.node);
  if (is_cut_off) unproved_.insert(call.number);
  if (is_cut_off || excuses_.may_lack_slots()) return;

  const bool is_last_second = answer.at - call.checks.front().at + milliseconds(1001) >= call.wait_max;
  std::vector<std::size_t> running;
  for (const PoolCall& other : calls_)
    if (is_unreported(other) && must_be_known(other, is_last_second)) running.push_back(other.number);

  if (running.size() + 1 == pool_.slots_count()) ++chances_.last_slots;
  if (running.size() >= pool_.slots_count())
    simulation_.fail_check(fmt::format("slots: node {} lets call {} begin beside the renewed calls {}",
                                       answer.node, call.number, fmt::join(running, ", ")));
}

/// True if a node that proves its decision now must count this call.
bool SlotChecks::must_be_known(const PoolCall& call, bool is_last_second) const {
  const Instant now = simulation_.now();
  const Contact& latest = call.renewals.back();
  if (!keeps_slot(latest)) return false;
  const std::size_t first = last_take_up(call);
  const Instant taken_at = call.renewals[first].at;

  // A queue awaits the renewals of a gone node's calls, but not in a request's last second
  // (protocol/queue.md, "A node goes").
  if (excuses_.gone_at(latest.origin) != never)
    return !is_last_second && now < latest.at + awaited_for &&
           !excuses_.may_have_lost(latest.origin, taken_at);

  const bool has_proof = first == 0 && !unproved_.contains(call.number);
  if (has_proof || now > taken_at + claim_age_max) return true;

  // The claim may have asked the holder before it had the slot (protocol/README.md, "Budgets in detail").
  // That does no harm if the slot comes from a running node, and no packet is lost.
  if (first == 0) return false;
  const Contact& former = call.renewals[first - 1];
  return former.at >= excuses_.healthy_since() && keeps_slot(former) &&
         excuses_.gone_at(former.origin) == never;
}

/// A short `lease` can free a slot before it lapses (protocol/README.md, "Budgets in detail").
bool SlotChecks::keeps_slot(const Contact& renewal) const {
  const Duration window = milliseconds(pool_.window_at({}).length_ms());
  return simulation_.now() < renewal.at + std::min(lapse_after, window) &&
         renewal.at > excuses_.last_wrong_clock();
}

/// The index of the renewal since which one node has held the slot without a break.
std::size_t SlotChecks::last_take_up(const PoolCall& call) const {
  const Duration window = milliseconds(pool_.window_at({}).length_ms());
  std::size_t first = call.renewals.size() - 1;
  for (; first > 0; --first) {
    const Contact& before = call.renewals[first - 1];
    const Contact& after = call.renewals[first];
    if (before.origin != after.origin || after.at - before.at >= std::min(lapse_after, window) ||
        before.at <= excuses_.last_wrong_clock())
      break;
  }
  return first;
}

void SlotChecks::check_held() {
  if (!key_) return;
  Hits held = 0;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const Hits own = simulation_.own_calls(node, *key_, pool_.slots.lease_s);
    held += own;

    const bool can_free =
        !simulation_.is_paused(node) && simulation_.engine(node).state() < EngineState::leaving;
    if (const Hits most = held_most_by(node); can_free && own > most)
      simulation_.fail_check(
          fmt::format("freed: node {} holds {} slots, expected at most {}", node, own, most));
  }
  if (excuses_.may_lack_slots()) return;

  std::vector<std::size_t> renewed;
  for (const PoolCall& call : calls_)
    if (is_unreported(call) && keeps_slot(call.renewals.back()) &&
        excuses_.gone_at(call.renewals.back().origin) == never)
      renewed.push_back(call.number);

  if (held > 0 && held == renewed.size()) ++chances_.counted;
  if (held < renewed.size())
    simulation_.fail_check(fmt::format("counted: the nodes hold {} slots for the renewed calls {}", held,
                                       fmt::join(renewed, ", ")));
}

// The slots that must be free.

Hits SlotChecks::held_most() const {
  Hits sum = 0;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (simulation_.is_up(node)) sum += held_most_by(node);
  return sum;
}

Hits SlotChecks::held_most_by(NodeIndex node) const {
  return std::ranges::count_if(calls_, [&](const PoolCall& call) { return may_hold(node, call); });
}

bool SlotChecks::may_hold(NodeIndex node, const PoolCall& call) const {
  const Instant now = simulation_.now();
  const OriginId origin = simulation_.engine(node).origin();
  const auto last = std::ranges::find(call.renewals.rbegin(), call.renewals.rend(), origin, &Contact::origin);
  if (last == call.renewals.rend()) return false;

  // After a pause, a node first waits for the renewals that have piled up (protocol/counters.md).
  if (now > std::max(last->at, simulation_.awake_since(node)) + freed_within) return false;
  if (std::ranges::find(call.bookings, origin, &Contact::origin) != call.bookings.end()) return false;

  // A holder that misses the news of a move or a report keeps the slot until it lapses (the same page).
  const bool has_moved = last != call.renewals.rbegin();
  if (!has_moved && call.reports.empty()) return true;
  const Contact& news = has_moved ? *std::prev(last) : call.reports.front();
  return call.renewals.front().at < excuses_.healthy_since() ||
         excuses_.last_full_table() >= call.renewals.front().at ||
         excuses_.may_have_lost(news.origin, news.at) || now < news.at + excuses_.delay() + lets_go_within;
}

void SlotChecks::check_rest() {
  for (const PoolCall& call : calls_)
    if (is_unreported(call) && excuses_.gone_at(call.renewals.back().origin) == never) ++chances_.lapses;

  // A full table can miss the ends of peers, and so can a node after a wrong clock.
  if (excuses_.may_lack_slots()) return;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (const Hits held = simulation_.still_held(node, Pool::caller.key, Pool::caller.value); held > 0)
      simulation_.fail_check(
          fmt::format("rest: node {} still sees {} slots of the pool as taken", node, held));
}

}  // namespace starling::sim
