#include "limiter/bans.hpp"

#include <algorithm>
#include <optional>

namespace starling {
namespace {

/// A share of 0 tells peers whom to ask for the caller's name, also when the node that began the ban is gone.
void sign(CounterId id, WallTime wall, CounterTable& counters, Charges& charges) {
  if (counters.find(id) == no_counter_row) id = id.previous();
  if (!counters.has_own(counters.find(id))) charges.raise(id, 0, hits_max, wall, counters);
}

/// True if this denial is a reason for a ban, apart from doubt.
bool is_offence(const AppliedLimit& limit) {
  const LimitStatus& status = limit.status;

  // A guesser that floods always has open requests, so `in_flight` must wear out the doubt too.
  const bool awaits_outcomes = !limit.may_ban || limit.has_slid_failures;
  const bool is_spent =
      status.denial == Denial::limit || (status.denial == Denial::in_flight && awaits_outcomes);
  return is_spent && status.enforced && !status.exceeded && can_ban(limit);
}

/// Nothing while the last ban, or the grace after a lift, has not ended.
std::optional<Ban> next_ban(const AppliedLimit& limit, const CounterId& id, WallTime wall,
                            const CounterTable& counters) {
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  Ban ban = Ban::read(id, counters);
  if (now_s < ban.ends_s) return std::nullopt;

  const std::vector<std::uint32_t>& times_s = limit.rule->ban_s;
  ban.step = std::min(ban.step + 1, static_cast<std::uint32_t>(times_s.size()));
  ban.ends_s = now_s + times_s[ban.step - 1];
  return ban;
}

bool has_room_for_ban(const CounterId& id, const CounterTable& counters) {
  return counters.find(id) != no_counter_row || counters.room().fits_ban(id.label.rule());
}

bool deny_for(std::uint64_t ban_ms, AppliedLimit& limit) {
  limit.ban_ms = ban_ms;
  if (limit.ban_ms == 0) return false;
  limit.status.allowed = false;
  limit.status.denial = Denial::banned;
  if (!limit.has_cost) limit.incurred = 0;  // or `count_denied: all` would earn the caller its next ban
  return true;
}

}  // namespace

bool Bans::deny(AppliedLimit& limit, WallTime wall, const CounterTable& counters) const {
  return deny_for(can_ban(limit) ? Ban::read(id_of(limit, wall), counters).left_ms(wall) : 0, limit);
}

bool Bans::begin(AppliedLimits& applied, const ClusterState& around, CounterTable& counters) {
  const WallTime wall = around.wall;
  const std::uint64_t begun_before = totals_.begun;
  for (const AppliedLimit& limit : applied.all) {
    LimitStatus& status = limit.status;
    if (status.denial == Denial::banned) sign(id_of(limit, wall), wall, counters, charges_);
    if (!is_offence(limit) || doubt_.spares(limit, around, counters) || !limit.may_ban) continue;

    const CounterId id = id_of(limit, wall);
    const std::optional<Ban> ban = next_ban(limit, id, wall, counters);
    if (!ban) continue;
    if (has_room_for_ban(id, counters) && write(id, *ban, wall, counters)) status.begins_ban = ban->step;
    ++(status.begins_ban > 0 ? totals_.begun : totals_.without_room);
  }
  if (totals_.begun == begun_before) return false;
  for (AppliedLimit& limit : applied.all) deny(limit, wall, counters);
  return true;
}

void Bans::foresee(AppliedLimits& applied, const ClusterState& around, const CounterTable& counters) const {
  const WallTime wall = around.wall;
  for (const AppliedLimit& limit : applied.all) {
    if (!is_offence(limit) || doubt_.would_spare(limit, around, counters) || !limit.may_ban) continue;

    const CounterId id = id_of(limit, wall);
    const std::optional<Ban> ban = next_ban(limit, id, wall, counters);
    if (!ban || !has_room_for_ban(id, counters)) continue;
    for (AppliedLimit& each : applied.all)
      if (can_ban(each) && id_of(each, wall) == id) deny_for(ban->left_ms(wall), each);
  }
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
