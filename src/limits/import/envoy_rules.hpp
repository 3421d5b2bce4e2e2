/// Makes rules that decide in the same way as the lists of `envoy_lookup`.
///
/// In a list only the first pattern that matches decides. In Starling every rule that matches applies. So
/// patterns that can match the same descriptor must become one rule: the most general pattern is its `match`,
/// the others are its overrides. The counters stay the same as in Envoy, because in both a counter belongs to
/// the values of all keys. If no pattern covers all others, the rule itself is `unlimited` and only its
/// overrides limit. An outcome without a limit becomes an `unlimited` override.
///
/// Starling first tries overrides that give an exact value for every key that the rule leaves open, then the
/// others in the order of the file (all overrides of one rule name the same keys). This never contradicts the
/// list: Envoy tries exact values first on every level, so a pattern of exact values is the first of all that
/// match.
///
/// A long list of values without a default, such as one limit for each of a thousand tenants, becomes one
/// rule with overrides too, although the patterns do not overlap: a node finds an override faster than a
/// rule, and can have more of them.
///
/// The hard case is `replaces`, which names rules and not overrides. If a pattern replaces another limit or
/// is replaced, each pattern that overlaps with it becomes a rule of its own. What Envoy tries before such a
/// pattern is then excluded by `unlimited` overrides (masks).
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "import/envoy_lookup.hpp"
#include "import/import.hpp"
#include "import/report.hpp"
#include "import/rule_names.hpp"
#include "rules/rules.hpp"

namespace starling {

inline constexpr std::size_t import_overrides_max = 1'000'000;  ///< in all rules together

/// A limit without a name gives a rule with the name that Envoy's metrics use, beginning with the domain.
/// Returns an empty list after an error.
std::vector<Rule> envoy_rules(const std::string& domain, const std::vector<EnvoyLookup>& lookups,
                              RuleNames& names, ImportFor use, ImportReport& report);

}  // namespace starling
