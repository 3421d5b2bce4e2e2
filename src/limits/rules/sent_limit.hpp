/// A limit that a request sends under a name, instead of relying on the rules.
///
/// A decision needs nothing but this, so amounts may differ from caller to caller. For operators, nodes also
/// add one rule for each name to those of the files (`node/sent_rules.hpp`). It has a domain of its own, so
/// no other request matches it, and it carries the overrides and the metrics of the name.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "rules/matching.hpp"
#include "rules/principal_hash.hpp"
#include "rules/rules.hpp"

namespace starling {

/// Kong sends a name for each route, and an ordinary installation has thousands.
inline constexpr std::size_t sent_names_max = 10'000;
inline constexpr std::size_t sent_name_bytes_max = 128;
inline constexpr std::size_t sent_definition_bytes_max = 640;
/// The name follows. It is in the keys of counters, and must never change.
inline constexpr std::string_view sent_domain_prefix = "request:";

/// Always owned by a `shared_ptr`, so that a request that waits can keep it.
struct SentLimit : std::enable_shared_from_this<SentLimit> {
  Rule rule;
  std::string definition;  ///< the text that `rule` was read from
};

/// `PrincipalHasher::state` of a caller. Requests may send different keys under one name, so only those count
/// that the descriptor has.
inline std::uint64_t sent_caller_state(const KeyedHash& hash, const Rule& rule,
                                       const Descriptor& descriptor) {
  PrincipalHasher hasher(hash, rule.domain, rule.name);
  for_each_caller_key(rule, [&](std::string_view key) {
    const Entry* entry = find_entry(descriptor, key);
    if (entry == nullptr) return;
    hasher.add_value(key);
    hasher.add_value(counted_value(entry));
  });
  return hasher.state();
}

/// The rule whose keys name the caller of this limit; null for a limit of a descriptor.
inline const Rule* rule_behind(const LimitStatus& status, const Request& request, const RuleSet& rules) {
  if (request.sent != nullptr) return &request.sent->rule;
  return status.rule_index < rules.rules.size() ? &rules.rules[status.rule_index] : nullptr;
}

}  // namespace starling
