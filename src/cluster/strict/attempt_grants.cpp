#include "strict/attempt_grants.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace starling {
namespace {

CounterId key_of_want(const Want& want) {
  return strict_key(want.account);
}

/// A calendar period does not end with the window under which it is stored.
bool has_ended(const Account& account, WallTime wall) {
  return account.kind != LimitKind::calendar && account.counter.window.end_ms() <= ms_since_epoch(wall);
}

}  // namespace

AttemptGrants::AttemptGrants(std::uint64_t claim_id, ClaimExchange& claims, Allowances& allowances,
                             const Voters& voters, const ClusterState& around)
    : wants_(claims.wants(claim_id)), allowances_(allowances), granted_(wants_.size()) {
  STARLING_CHECK(std::ranges::is_sorted(wants_, {}, key_of_want));

  for (std::size_t i = 0; i < wants_.size(); ++i) {
    const Want& want = wants_[i];
    if (want.needs_all && voters.missing_count() > 0) continue;
    granted_[i] = std::min(want.hits, claims.room(claim_id, i, around));
    allowances_.grant(want.account, granted_[i], around.now, want.way == Way::full);

    // Some grants outlive their window, but the answers say too little about the next one.
    STARLING_CHECK(granted_[i] == 0 || !has_ended(want.account, around.wall));
  }
}

bool AttemptGrants::is_about(const Needs& needs) const {
  return std::ranges::all_of(needs, [&](const Want& need) {
    const auto want = std::ranges::lower_bound(wants_, key_of_want(need), {}, key_of_want);
    return want != wants_.end() && want->account.counter == need.account.counter &&
           want->account.limit == need.account.limit && want->hits >= need.hits;
  });
}

void AttemptGrants::lower_wants_to(const Wants& still_needed) {
  for (std::size_t i = 0; i < wants_.size(); ++i) {
    Want& want = wants_[i];
    const auto needed = still_needed.find(key_of_want(want));
    const bool is_needed = needed != still_needed.end();

    // Otherwise the rest of a grant stays for later requests, unless this node may not keep it.
    const bool may_stay =
        !is_needed && want.way == Way::full && !want.has_rival && !allowances_.full(want.account);
    const Hits unused = allowances_.take_back(want.account, may_stay ? 0 : granted_[i]);

    // Peers have counted on the want, so the proof needs it never to grow.
    const Hits unspent = want.hits - granted_[i] + unused;
    STARLING_CHECK(unspent <= want.hits);
    want.hits = is_needed ? std::min(needed->second.hits, unspent) : 0;
  }
}

}  // namespace starling
