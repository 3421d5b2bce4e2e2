#include "strict/rechecks.hpp"

#include <algorithm>

namespace starling {
namespace {

/// More attempts would let a queue build up under overload.
constexpr std::uint32_t recheck_attempts_max = 6;

bool can_fall(const Account& account, const Usage& usage) {
  return account.kind == LimitKind::at_once || usage.has_refunds();
}

}  // namespace

bool may_find_room(const Needs& needs, const Usage& usage, const ClaimExchange& claims,
                   std::uint64_t claim_id, const ClusterState& around) {
  const std::uint32_t attempts_count = claims.attempts_count(claim_id);
  if (attempts_count >= recheck_attempts_max) return false;

  return std::ranges::any_of(needs, [&](const Want& need) {
    // The first attempt lets peers keep allowances, and does not make them publish.
    return (attempts_count == 1 && can_fall(need.account, usage)) ||
           claims.shows_room(claim_id, need, around);
  });
}

bool Rechecks::allows(const Needs& needs, const Usage& usage, Instant now) const {
  return std::ranges::all_of(
      needs, [&](const Want& need) { return allows(need.account, can_fall(need.account, usage), now); });
}

void Rechecks::pause(const Needs& needs, const Usage& usage, const ClusterState& around) {
  for (const Want& need : needs)
    on_in_vain(need.account, can_fall(need.account, usage), around.nodes_count, around.now);
}

bool Rechecks::allows(const Account& account, bool expects_falls, Instant now) const {
  const auto rule = rules_.find(account.counter.label.rule().value);
  if (rule == rules_.end()) return true;
  if (!expects_falls) return now >= rule->second.unexpected_until;
  if (rule->second.paid_until > now + rule_burst) return false;
  const auto caller = callers_.find(account.counter.key);
  return caller == callers_.end() || now >= caller->second;
}

void Rechecks::on_in_vain(const Account& account, bool expects_falls, std::uint32_t nodes_count,
                          Instant now) {
  OfRule& rule = rules_[account.counter.label.rule().value];
  if (!expects_falls) {
    rule.unexpected_until = now + unexpected_pause * nodes_count;
    return;
  }
  if (rule.paid_until > now + rule_debt_max) return;
  Instant& until = callers_[account.counter.key];
  if (now < until) return;  // another request of the same claim
  until = now + caller_pause * nodes_count;
  rule.paid_until = std::max(rule.paid_until, now) + rule_pause * nodes_count;
}

void Rechecks::sweep(Instant now) {
  absl::erase_if(callers_, [&](const auto& item) { return item.second <= now; });
  absl::erase_if(rules_, [&](const auto& item) {
    return callers_.empty() && std::max(item.second.paid_until, item.second.unexpected_until) <= now;
  });
}

}  // namespace starling
