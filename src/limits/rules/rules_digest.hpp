/// Computes a digest that is equal on two nodes if their rules lead to the same decisions.
///
/// Heartbeats carry it, so that operators see when nodes enforce different rules. File names, comments and
/// the order of rules are not included, because no decision depends on them.
#pragma once

#include <cstdint>

#include "base/keyed_hash.hpp"
#include "rules/rules.hpp"

namespace starling {

/// Never 0, which means "not known". Costs O(size of the rules): call it when rules change, not for
/// decisions.
std::uint64_t rules_digest(const RuleSet& rules, const KeyedHash& hash);

}  // namespace starling
