#include "chaos/gateways.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "chaos/visitor_rules.hpp"

namespace starling::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using State = PoolCall::State;

constexpr std::size_t gateways_count = 3;
constexpr Duration renewal_interval = seconds(2);
constexpr Duration retry_interval = milliseconds(250);
/// Real timers are late. Without that, two requests would keep their distance to the nanosecond.
constexpr Duration timer_delay_max = milliseconds(3);
/// About the mean of `draw_call_length`.
constexpr double call_length_s = 2.5;

}  // namespace

Gateways::Gateways(Simulation& simulation, const Pool& pool, Random& random, Hooks hooks)
    : simulation_(simulation),
      pool_(pool),
      random_(random),
      hooks_(std::move(hooks)),
      arrivals_per_s_(pick(random, {0.8, 1.5, 2.5}) * static_cast<double>(pool.slots_count()) /
                      call_length_s),
      head_start_share_(pick(random, {0.2, 0.5})),
      stray_share_(pick(random, {0.0, 0.1, 0.5})) {
  for (std::size_t i = 0; i < gateways_count; ++i) {
    Gateway& gateway = gateways_.emplace_back();
    gateway.node = random_.below(simulation_.nodes_count());
    gateway.wait = seconds(pick(random_, {3, 30, 30}));
  }
}

// What happens to the gateways.

void Gateways::open() {
  is_open_ = true;
  plan_arrival(++openings_count_);
}

void Gateways::close() {
  is_open_ = false;
  for (PoolCall& call : calls_) {
    if (call.state == State::waiting) call.state = State::over;
    if (call.state == State::running) after({}, call, [this, &call] { end(call); });
  }
}

std::string Gateways::stall_one(Duration length) {
  const std::size_t index = random_.below(gateways_.size());
  Instant& until = gateways_[index].stalled_until;
  until = std::max(until, simulation_.now() + length);
  return fmt::format("gateway {} stalls for {}", index, text_of(length));
}

std::string Gateways::lose_one() {
  const std::size_t index = random_.below(gateways_.size());
  gateways_[index].first_call = calls_.size();
  for (PoolCall& call : calls_)
    if (call.gateway == index && call.state == State::waiting) call.state = State::over;
  return fmt::format("gateway {} is lost, and another takes its place", index);
}

// A request waits.

void Gateways::plan_arrival(std::uint64_t opening) {
  const std::chrono::duration<double> gap(-std::log(1.0 - random_.unit()) / arrivals_per_s_);
  simulation_.at(simulation_.now() + std::chrono::duration_cast<Duration>(gap), [this, opening] {
    if (!is_open_ || opening != openings_count_) return;

    // The requests of a burst race for the same slots.
    for (Hits left = random_.chance(0.05) ? 2 + pool_.slots_count() : 1; left > 0; --left) arrive();
    plan_arrival(opening);
  });
}

void Gateways::arrive() {
  PoolCall& call = calls_.emplace_back();
  call.number = calls_.size() - 1;
  call.gateway = random_.below(gateways_.size());
  call.wait_max = std::min(pool_.queue(), gateways_[call.gateway].wait);
  if (random_.chance(head_start_share_)) call.head_start = pool_.head_start;
  after({}, call, [this, &call] { ask(call); });

  // Some clients leave, and tell no node.
  if (!random_.chance(0.05)) return;
  after(between({}, call.wait_max), call, [&call] {
    if (call.state == State::waiting) call.state = State::over;
  });
}

void Gateways::ask(PoolCall& call) {
  if (call.state != State::waiting) return;
  const Duration wait = gateways_[call.gateway].wait;

  // Without a node, a request with a ticket goes on waiting. Any other fails open, and no node hears of it.
  const std::optional<NodeIndex> node = choose_node(call);
  if (!node) {
    if (call.tickets.empty() || simulation_.now() >= call.checks.front().at + wait)
      call.state = State::over;
    else
      after(retry_interval, call, [this, &call] { ask(call); });
    return;
  }

  const BillDigit digit(call.number);
  const std::array entries{Pool::caller, Entry{.key = Pool::account_key, .value = digit.account},
                           Pool::with_head_start};
  const Descriptor descriptor{.entries = std::span(entries).first(call.head_start > Duration{} ? 3 : 2)};
  if (call.tickets.empty()) call.checks.clear();  // the wait begins with the check that gets the ticket
  call.checks.push_back(contact_with(*node));
  await_answer(call, call.checks.size());
  simulation_.offer(*node,
                    {.descriptors = std::span(&descriptor, 1),
                     .delay_ms_max = static_cast<std::uint32_t>(wait / milliseconds(1)),
                     .ticket = call.ticket,
                     .renews = true},
                    [this, &call](const CountedDecision& decision) { on_answer(call, decision); });
}

/// A node that is killed while it asks its peers never answers.
void Gateways::await_answer(PoolCall& call, std::size_t checks_count) {
  after(retry_interval, call, [this, &call, checks_count] {
    if (call.state != State::waiting || call.checks.size() != checks_count) return;
    const Contact& check = call.checks.back();
    if (!call.tickets.empty() && call.tickets.back().at >= check.at) return;

    if (simulation_.is_up(check.node) && simulation_.engine(check.node).origin() == check.origin)
      await_answer(call, checks_count);
    else
      ask(call);
  });
}

void Gateways::on_answer(PoolCall& call, const CountedDecision& decision) {
  const Contact answer = contact_with(call.checks.back().node);
  hooks_.on_answer(call, answer, decision);

  if (decision.ticket != 0) {
    call.ticket = decision.ticket;
    call.tickets.push_back(answer);
    return after(milliseconds(decision.delay_ms), call, [this, &call] { ask(call); });
  }

  const bool has_client = call.state == State::waiting;
  call.state = decision.allowed ? State::running : State::over;
  if (!decision.allowed) return;
  call.lease = decision.lease;
  call.renewals.push_back(answer);
  if (decision.awaits_renewals) after(renewal_interval, call, [this, &call] { renew(call); });
  after(has_client ? draw_call_length() : Duration{}, call, [this, &call] { end(call); });
}

// A call runs.

/// Most calls need no renewal. Some outlast their lease, and both windows that nodes read.
Duration Gateways::draw_call_length() {
  if (random_.chance(0.75)) return between(milliseconds(50), milliseconds(1500));
  if (random_.chance(0.7)) return between(seconds(2), seconds(6));
  return pool_.lease() + between(seconds(1), seconds(15));
}

void Gateways::renew(PoolCall& call) {
  if (call.state != State::running) return;
  after(renewal_interval, call, [this, &call] { renew(call); });

  const std::optional<NodeIndex> node = choose_node(call);
  if (!node) return;
  call.renewals.push_back(contact_with(*node));
  if (simulation_.renew_call(*node, call.lease) != true)
    simulation_.fail_check(
        fmt::format("counted: node {} takes running call {} for ended", *node, call.number));
}

void Gateways::end(PoolCall& call) {
  if (std::exchange(call.state, State::over) != State::running) return;
  report(call, choose_node(call));

  // A gateway that misses the answer reports again. The next node may not have heard of the first report yet.
  for (std::uint64_t left = random_.chance(0.3) ? 1 + random_.below(2) : 0; left > 0; --left)
    after(milliseconds(pick(random_, {0, 5, 100, 1000})), call,
          [this, &call] { report(call, random_.below(simulation_.nodes_count())); });
}

void Gateways::report(PoolCall& call, std::optional<NodeIndex> node) {
  if (!node || !answers(*node) || call.lease.empty()) return;
  call.reports.push_back(contact_with(*node));
  const CallCost cost{.unit = LimitUnit::tokens, .hits = BillDigit(call.number).cost()};
  if (simulation_.end_call(*node, call.lease, cost) == LeaseEnd::ended)
    call.bookings.push_back(call.reports.back());
}

// Timers and nodes.

void Gateways::after(Duration delay, const PoolCall& call, std::function<void()> step) {
  const Instant at = simulation_.now() + delay + between({}, timer_delay_max);
  simulation_.at(at, [this, &call, step = std::move(step)] {
    const Gateway& gateway = gateways_[call.gateway];
    if (call.number < gateway.first_call) return;
    if (simulation_.now() < gateway.stalled_until)
      after(gateway.stalled_until - simulation_.now(), call, step);
    else
      step();
  });
}

std::optional<NodeIndex> Gateways::choose_node(const PoolCall& call) {
  const std::size_t nodes_count = simulation_.nodes_count();
  if (const NodeIndex any = random_.below(nodes_count); random_.chance(stray_share_) && answers(any))
    return any;

  NodeIndex& own = gateways_[call.gateway].node;
  for (std::size_t tried = 0; tried < nodes_count; ++tried, own = (own + 1) % nodes_count)
    if (answers(own)) return own;
  return std::nullopt;
}

bool Gateways::answers(NodeIndex node) const {
  return simulation_.is_up(node) && !simulation_.is_paused(node) &&
         simulation_.engine(node).state() < EngineState::leaving && hooks_.is_listed(node);
}

Contact Gateways::contact_with(NodeIndex node) const {
  return {.node = node,
          .origin = simulation_.engine(node).origin(),
          .at = simulation_.now(),
          .skew = simulation_.clock_skew(node)};
}

Duration Gateways::between(Duration least, Duration most) {
  return least + Duration(static_cast<std::int64_t>(random_.below((most - least).count())));
}

}  // namespace starling::sim
