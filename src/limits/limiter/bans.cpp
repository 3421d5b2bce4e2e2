#include "limiter/bans.hpp"

#include <algorithm>

namespace starling {
namespace {

bool can_ban(const AppliedLimits& applied, std::size_t index) {
  const AppliedLimits::Claim& claim = applied.claims[index];
  const LimitStatus& status = applied.statuses[index];
  return !claim.rule->ban_s.empty() && claim.given_back == 0 && status.kind() == LimitKind::fixed &&
         status.limit > 0;
}

/// A share of 0 tells peers whom to ask for the caller's name, also when the node that began the ban is gone.
void sign(CounterId id, WallTime wall, CounterTable& counters, Charges& charges) {
  if (counters.find(id) == no_counter_row) id = id.previous();
  if (!counters.has_own(counters.find(id))) charges.raise(id, 0, hits_max, wall, counters);
}

}  // namespace

[[gnu::noinline]] bool Bans::deny(AppliedLimits& applied, WallTime wall, const CounterTable& counters) const {
  bool is_banned = false;
  for (std::size_t i = 0; i < applied.count; ++i) {
    const std::uint64_t left_ms =
        can_ban(applied, i) ? Ban::read(id_of(applied, i, wall), counters).left_ms(wall) : 0;
    if (left_ms == 0) continue;
    LimitStatus& status = applied.statuses[i];
    // A client that came back while the limit is still spent would get the next ban.
    const bool is_spent = status.denial == Denial::limit || status.denial == Denial::banned;
    status.reset_ms = std::max(left_ms, is_spent ? status.reset_ms : 0);
    status.allowed = false;
    status.denial = Denial::banned;
    status.remaining = 0;
    is_banned = true;
  }
  return is_banned;
}

[[gnu::noinline]] bool Bans::begin(AppliedLimits& applied, WallTime wall, CounterTable& counters) {
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  const std::uint64_t begun_before = totals_.begun;
  for (std::size_t i = 0; i < applied.count; ++i) {
    LimitStatus& status = applied.statuses[i];
    if (status.denial == Denial::banned) sign(id_of(applied, i, wall), wall, counters, charges_);
    if (status.denial != Denial::limit || !status.enforced || status.exceeded || !can_ban(applied, i))
      continue;
    const CounterId id = id_of(applied, i, wall);
    Ban ban = Ban::read(id, counters);
    if (now_s < ban.ends_s) continue;
    const std::vector<std::uint32_t>& times_s = applied.claims[i].rule->ban_s;
    ban.step = std::min(ban.step + 1, static_cast<std::uint32_t>(times_s.size()));
    ban.ends_s = now_s + times_s[ban.step - 1];
    const bool has_room = counters.find(id) != no_counter_row || counters.room().fits_ban(id.label.rule());
    if (has_room && write(id, ban, wall, counters)) status.begins_ban = ban.step;
    ++(status.begins_ban > 0 ? totals_.begun : totals_.without_room);
  }
  return totals_.begun > begun_before && deny(applied, wall, counters);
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
