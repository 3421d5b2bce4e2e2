/// Finds a ban that never begins, because another rule denies its callers before they reach its limit.
#pragma once

#include "rules/rules.hpp"

namespace starling {

/// False if the rule has no ban, or one that no other rule can keep out of reach.
bool bans_by_passed_requests(const Rule& rule);

/// True if `other` lets too few requests pass for any limit of `banning`. Both are rules of one domain. In
/// doubt it is false.
bool keeps_out_of_reach(const Rule& other, const Rule& banning);

}  // namespace starling
