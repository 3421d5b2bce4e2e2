/// Converts the configuration of Envoy's reference rate limit service (envoyproxy/ratelimit) to Starling's
/// rules.
///
/// Steps: read the tree (`envoy_tree`); for each tuple of keys, list the patterns of values in the order in
/// which Envoy tries them (`envoy_lookup`); make rules from these lists (`envoy_rules`).
///
/// Two differences apply to every file and are not reported per file:
/// - In Starling, the entries of a descriptor have no order.
/// - The reference service joins key and value with `_` before the lookup. Its bare key `a_b` therefore also
///   matches key `a` with value `b`.
#pragma once

#include <optional>
#include <span>

#include "import/import.hpp"
#include "import/report.hpp"
#include "yaml/manifests.hpp"

namespace starling {

/// Several files, and several texts of ConfigMaps, are read together. Those of one domain become one tree, as
/// in the reference service with MERGE_DOMAIN_CONFIG=true.
///
/// Returns nothing after an error; `report` then has the errors.
std::optional<Imported> import_envoy(std::span<const YamlDocument> documents, ImportFor use,
                                     ImportReport& report);

}  // namespace starling
