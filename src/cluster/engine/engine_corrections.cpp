// The part of Engine that sets counts by hand. The counts travel in counters (`usage/corrections.hpp`). Who
// has set them is told in the same way as runtime overrides, in a table of its own.
#include <algorithm>
#include <set>

#include "engine/engine.hpp"

namespace starling {
namespace {

/// The accounts in which a caller has used something, under any limit that the rule or an override can give
/// it. An override may match a key that the operator does not know, such as the caller's plan.
std::vector<Account> used_accounts(const Limiter& limiter, const Rule& rule, const Holder& holder,
                                   const ClusterState& around, const CounterTable& counters) {
  const LeasedBudget caller{.holder = holder, .slides = Meter(rule.algorithm, LimitKind::fixed).slides()};
  std::set<std::uint64_t> seen;
  std::vector<Account> accounts;
  const auto add = [&](const std::vector<Limit>& limits) {
    for (const Limit& limit : limits) {
      if (!seen.insert(limit.burst > 0 ? limit.bucket().digest() : limit.window_s).second) continue;
      const Account account = caller.account({.requests = limit.requests,
                                              .window_s = limit.window_s,
                                              .burst = limit.burst,
                                              .delay_ms = limit.delay_ms},
                                             limiter.hash(), around.wall);
      if (limiter.usage().balance(account, around, counters).counted() > 0) accounts.push_back(account);
    }
  };
  add(rule.limits);
  for (const Override& other : rule.overrides) add(other.limits);
  for (const RuntimeOverride& runtime : limiter.runtime_overrides())
    if (rule.is_named(runtime.rule)) add(runtime.limits);
  return accounts;
}

}  // namespace

Result<std::size_t> Engine::correct(const Request& request, std::string_view rule, Hits used,
                                    std::string_view by, Instant now, WallTime wall, Effects& effects,
                                    std::optional<std::uint32_t> window_s) {
  wall_ = wall;
  make_room(now, wall);
  overrides_.apply_if_changed(now, wall);
  OverrideEntry entry{.what = {.kind = RuntimeOverride::Kind::limits, .rule = std::string(rule)},
                      .stamp = {},
                      .deleted = false,
                      .expires_at = wall,
                      .set_by = std::string(by),
                      .set_on = options_.node_name};
  for (const Descriptor& descriptor : request.descriptors)
    for (const Entry& each : descriptor.entries)
      entry.what.match.push_back(Matcher{.key = std::string(each.key),
                                         .text = secrets_.keys().hides(each)
                                                     ? Fingerprint::of_value(each).text()
                                                     : std::string(each.value)});
  std::sort(entry.what.match.begin(), entry.what.match.end(),
            [](const Matcher& a, const Matcher& b) { return a.key < b.key; });
  const CountedDecision found = limiter_.look(request, cluster_state(now, wall), counters_);
  std::vector<std::size_t> chosen;
  std::vector<Account> accounts;
  for (const AppliedLimit& limit : found.applied) {
    const LimitStatus& status = limit.status;
    const std::uint32_t length_s = limit.per_s();
    if (!has_window(status.kind()) || status.rule != rule || length_s != window_s.value_or(length_s))
      continue;
    chosen.push_back(limit.position);
    accounts.push_back(limit.account());
    entry.what.limits.push_back({.requests = used, .window_s = length_s});
    entry.expires_at = std::max(*entry.expires_at, WallTime{std::chrono::seconds(end_s_of(status))});
  }
  if (chosen.empty()) return 0;
  if (const OverrideFlaw flaw = flaw_of_subject(entry.what); flaw != OverrideFlaw::none)
    return fail(ErrorCode::bad_field, static_cast<std::uint32_t>(flaw));
  limiter_.usage().charges().clear();
  const Uncounted uncounted = limiter_.usage().correct(accounts, used, cluster_state(now, wall), counters_);
  for (const std::size_t i : chosen) top_.note(request, found, i);
  publish(limiter_.usage().charges().all(), now);
  if (uncounted != Uncounted::none) return fail(ErrorCode::table_full, static_cast<std::uint32_t>(uncounted));
  for (const Descriptor& descriptor : request.descriptors)
    secrets_.note(request.domain, descriptor, ms_since_epoch(*entry.expires_at) / 1000);
  overrides_.record_correction(std::move(entry), now, wall, effects);
  return chosen.size();
}

Result<bool> Engine::lift_ban(const Request& request, std::string_view rule, std::string_view by, Instant now,
                              WallTime wall, Effects& effects) {
  const CountedDecision found = peek(request, now, wall);
  const auto banned = std::ranges::find_if(found.applied, [&](const AppliedLimit& limit) {
    return limit.status.rule == rule && limit.status.denial == Denial::banned;
  });
  if (banned == found.applied.end()) return false;
  const Rule& own = *banned->rule;
  const Holder holder = banned->account().holder;
  if (const auto reset = correct(request, rule, 0, by, now, wall, effects); !reset)
    return tl::unexpected(reset.error());
  const ClusterState around = cluster_state(now, wall);
  Usage& usage = limiter_.usage();
  usage.charges().clear();
  const bool is_lifted =
      usage.correct(used_accounts(limiter_, own, holder, around, counters_), 0, around, counters_) ==
          Uncounted::none &&
      limiter_.bans().lift(ban_counter(hash_, {holder.caller, holder.rule}, wall), wall, counters_);
  publish(usage.charges().all(), now);
  if (!is_lifted) return fail(ErrorCode::table_full);
  return true;
}

}  // namespace starling
