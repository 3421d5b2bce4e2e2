/// Converts the `rateLimit` block of Spinnaker's Gate to one rule.
///
/// Gate limits each principal. Single principals and source applications (the header X-RateLimit-App) can
/// have other capacities; the capacity of the principal comes before that of its application. Single
/// principals can also have other windows. All this is one rule over `principal` with overrides.
///
/// The flags are the hard case. If an application has its own capacity, only `app:<name>` in `enforcing`
/// makes it deny, whatever the flags of the principal say. The application `deck`, Spinnaker's own front end,
/// is exempt unless `app:deck` is in that list.
///
/// The Spinnaker operator has the same block in a SpinnakerService, below the profile `gate`. The texts of
/// profile files there are read into `tree`.
///
/// Spring compares names loosely: `rateLimit`, `rate-limit` and `rate_limit` are the same.
#pragma once

#include <optional>
#include <span>

#include "import/report.hpp"
#include "yaml/manifests.hpp"

namespace starling {

/// Returns nothing after an error; `report` then has the errors.
std::optional<Imported> import_spinnaker(std::span<const YamlDocument> documents, YamlTree& tree,
                                         ImportReport& report);

}  // namespace starling
