#include "limiter/bans.hpp"

#include <algorithm>

namespace starling {
namespace {

bool can_ban(const AppliedLimit& limit) {
  return !limit.rule->ban_s.empty() && limit.given_back == 0 && limit.status.kind() == LimitKind::fixed &&
         limit.status.limit > 0;
}

/// A share of 0 tells peers whom to ask for the caller's name, also when the node that began the ban is gone.
void sign(CounterId id, WallTime wall, CounterTable& counters, Charges& charges) {
  if (counters.find(id) == no_counter_row) id = id.previous();
  if (!counters.has_own(counters.find(id))) charges.raise(id, 0, hits_max, wall, counters);
}

/// Failures are the client's own, however late they are counted.
bool suffers_from_delay(const AppliedLimit& limit) {
  return can_ban(limit) && limit.rule->count_statuses.empty();
}

bool is_late_for(const AppliedLimit& limit, const ClusterState& around) {
  return std::max(around.paused_for, around.held_up_for) > Bans::harmless_delay(limit.span_ms()) &&
         suffers_from_delay(limit);
}

CounterId late_mark_of(const AppliedLimit& limit, WallTime wall) {
  return late_mark_in(Window::at(wall, static_cast<std::uint32_t>(divided_up(limit.span_ms(), 1000))));
}

bool has_late_hits(const AppliedLimit& limit, WallTime wall, const CounterTable& counters) {
  if (!suffers_from_delay(limit)) return false;
  const CounterId mark = late_mark_of(limit, wall);
  return counters.find(mark) != no_counter_row || counters.find(mark.previous()) != no_counter_row;
}

}  // namespace

bool Bans::deny(AppliedLimit& limit, WallTime wall, const CounterTable& counters) const {
  limit.ban_ms = can_ban(limit) ? Ban::read(id_of(limit, wall), counters).left_ms(wall) : 0;
  if (limit.ban_ms == 0) return false;
  limit.status.allowed = false;
  limit.status.denial = Denial::banned;
  if (!limit.has_cost) limit.incurred = 0;  // or `count_denied: all` would earn the caller its next ban
  return true;
}

void Bans::mark_if_late(const AppliedLimits& applied, const ClusterState& around, CounterTable& counters) {
  for (const AppliedLimit& limit : applied.all) {
    if (!is_late_for(limit, around)) continue;
    if (const CounterId mark = late_mark_of(limit, around.wall); counters.find(mark) == no_counter_row)
      charges_.raise(mark, 1, 0, around.wall, counters);  // without a hit it would not be urgent
  }
}

bool Bans::spares(const AppliedLimit& limit, const ClusterState& around, const CounterTable& counters) {
  if (is_late_for(limit, around)) return true;
  const bool is_piled_up = has_late_hits(limit, around.wall, counters);
  const bool may_have_dropped =
      limit.judged.balance.counted() > limit.status.limit &&
      ms_since_epoch(changed_at_) + 2 * limit.span_ms() > ms_since_epoch(around.wall);
  if (!is_piled_up && !may_have_dropped) return false;
  doubted_.resize(doubted_count);
  Doubted& doubted = doubted_[limit.counter.key.value % doubted_count];
  if (doubted.counter != limit.counter) doubted = {.counter = limit.counter};
  return ++doubted.denied <= std::max(is_piled_up ? limit.status.limit / limit.needed() : 0,
                                      may_have_dropped ? denials_after_drop_max : 0);
}

bool Bans::begin(AppliedLimits& applied, const ClusterState& around, CounterTable& counters) {
  const WallTime wall = around.wall;
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  const std::uint64_t begun_before = totals_.begun;
  for (const AppliedLimit& limit : applied.all) {
    LimitStatus& status = limit.status;
    if (status.denial == Denial::banned) sign(id_of(limit, wall), wall, counters, charges_);
    if (status.denial != Denial::limit || !status.enforced || status.exceeded || !can_ban(limit)) continue;
    if (!limit.may_ban || spares(limit, around, counters)) continue;
    const CounterId id = id_of(limit, wall);
    Ban ban = Ban::read(id, counters);
    if (now_s < ban.ends_s) continue;
    const std::vector<std::uint32_t>& times_s = limit.rule->ban_s;
    ban.step = std::min(ban.step + 1, static_cast<std::uint32_t>(times_s.size()));
    ban.ends_s = now_s + times_s[ban.step - 1];
    const bool has_room = counters.find(id) != no_counter_row || counters.room().fits_ban(id.label.rule());
    if (has_room && write(id, ban, wall, counters)) status.begins_ban = ban.step;
    ++(status.begins_ban > 0 ? totals_.begun : totals_.without_room);
  }
  if (totals_.begun == begun_before) return false;
  for (AppliedLimit& limit : applied.all) deny(limit, wall, counters);
  return true;
}

bool Bans::lift(const CounterId& id, WallTime wall, CounterTable& counters) {
  const Ban lifted{.lifts = Ban::read(id, counters).lifts + 1,
                   .ends_s = ms_since_epoch(wall) / 1000 + grace_s};
  return lifted.lifts <= Ban::lifts_max && write(id, lifted, wall, counters);
}

bool Bans::write(const CounterId& id, const Ban& ban, WallTime wall, CounterTable& counters) {
  return charges_.raise(id, saturating_sub(ban.bits(), counters.own_hits(counters.find(id))), 0, wall,
                        counters);
}

}  // namespace starling
