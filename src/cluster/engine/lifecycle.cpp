#include "engine/lifecycle.hpp"

#include <utility>

#include "membership/introductions.hpp"

namespace starling {
namespace {

/// Longer than the longest pause of a transfer that loses packets.
constexpr Duration counts_awaited_for = std::chrono::seconds(5);

/// Two nodes that do not list each other would both admit all of a strict limit until they meet.
bool lacks_voter(const Membership& membership, const RuleSet& rules) {
  return is_meeting_introduced(membership) && std::ranges::any_of(rules.rules, [](const Rule& rule) {
           return rule.admission == Admission::strict;
         });
}

/// A node that has left gave its counts to the peers, so they are not missing.
bool misses_only_leavers(const Membership& membership) {
  return membership.nodes_count() > 1 && membership.known_count() == membership.nodes_count();
}

/// Other nodes may run, but none hears this one. So nobody's acks are awaited, and nobody gets its counts.
bool is_cut_off(const Membership& membership) {
  return membership.sharing_count() + membership.lost_count() > 1 &&
         std::ranges::none_of(membership.peers(),
                              [](const auto& item) { return item.second.live() && item.second.hears_us; });
}

}  // namespace

Lifecycle::Lifecycle(Options options, Parts parts, Instant now) : options_(options), parts_(parts) {
  begin_join(now);
  if (!options_.has_neighborhood) become_ready();
}

void Lifecycle::begin_join(Instant now) {
  waits_for_dns_ = options_.has_neighborhood && options_.unlisted_timeout > options_.join_timeout;
  join_deadline_ = now + (waits_for_dns_ ? options_.unlisted_timeout : options_.join_timeout);
}

void Lifecycle::follow_join(Instant now, WallTime wall, Effects& effects) {
  if (waits_for_dns() && (parts_.membership.nodes_count() > 1 || parts_.membership.lists_self())) {
    // The usual `join_timeout` begins.
    waits_for_dns_ = false;
    join_deadline_ = now + options_.join_timeout;
  }
  const CatchUp& catch_up = parts_.gossip.catch_up();
  const bool has_counts = catch_up.is_complete();
  const bool has_roster = has_counts && parts_.roster_exchange.joined();
  follow_counts(!has_roster, catch_up.steps_count() + parts_.roster_exchange.steps_count(), now);
  const bool has_all = has_roster && parts_.overrides.overrides().sync.joined();
  const bool complete = has_all && parts_.membership.everybody_listed_is_here();
  const bool may_begin = complete && !lacks_voter(parts_.membership, parts_.limiter.rules());
  if (!may_begin && now < deadline()) return;
  become_ready();
  parts_.gossip.finish_join();
  // Overrides that came during the join apply to the first request.
  parts_.overrides.apply_if_changed(now, wall);
  const bool lacks_none = complete || (has_all && misses_only_leavers(parts_.membership));
  effects.notify(Notice{.kind = lacks_none ? Notice::Kind::became_ready : Notice::Kind::join_timed_out});
}

void Lifecycle::follow_counts(bool are_missing, std::uint64_t steps_count, Instant now) {
  const bool have_come = std::exchange(steps_count_, steps_count) != steps_count;
  if (!are_missing || options_.is_join_timeout_hard)
    counts_deadline_ = {};
  else if (have_come)
    counts_deadline_ = now + counts_awaited_for;
}

void Lifecycle::become_ready() {
  state_ = EngineState::ready;
  parts_.strict.on_ready();
}

void Lifecycle::begin_leave(Instant now, Effects& effects) {
  if (state_ == EngineState::leaving || state_ == EngineState::left) return;
  state_ = EngineState::leaving;
  leave_began_at_ = now;
  parts_.gossip.begin_leave(now, effects);
}

void Lifecycle::follow_leave(Instant now, Effects& effects) {
  // Acks cover only this node's own counts.
  const bool is_needed =
      (parts_.gossip.holds_others() || parts_.roster.end() > 0) && parts_.membership.has_only_joiners();
  const bool has_acks = parts_.gossip.everything_acked();
  const bool told = has_acks && !parts_.strict.has_waiting() && parts_.roster_exchange.has_pushed_all() &&
                    parts_.clue_exchange.has_pushed_all() &&
                    parts_.overrides.overrides().sync.everything_told() &&
                    parts_.overrides.corrections().sync.everything_told();
  // A short burst does less harm than the loss of counts.
  if (!told && now - leave_began_at_ >= deadline() - now) {
    parts_.gossip.outbox().raise_to_default();
    parts_.roster_exchange.hurry();
  }
  if ((is_needed || !told) && now < deadline()) return;
  if (is_needed || (!has_acks && parts_.membership.has_only_joiners()))
    effects.notify(Notice{.kind = Notice::Kind::left_during_join});
  else if (!has_acks || !parts_.roster_exchange.has_pushed_all() || is_cut_off(parts_.membership))
    effects.notify(Notice{.kind = Notice::Kind::left_unacknowledged});
  parts_.clue_exchange.push(now, effects);
  parts_.roster_exchange.push(now, effects);
  state_ = EngineState::left;
}

}  // namespace starling
