/// Converts Kong's rate limiting plugins to rules: one rule per plugin instance, with all its limits.
///
/// Kong runs one instance of a plugin per request: the one that is attached most narrowly. In Starling all
/// rules that match apply. So each rule `replaces` the rules of wider instances that can match the same
/// request.
///
/// The value by which an instance counts (`limit_by`) becomes a key of the rule with `*`. If a request does
/// not have this value, Kong counts by the client's address. A second rule does this; the first rule replaces
/// it.
///
/// The gateway must send service, route, consumer, client_ip and so on in one descriptor.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "import/report.hpp"
#include "yaml/manifests.hpp"

namespace starling {

inline constexpr std::size_t import_replaces_max = 100'000;  ///< in all rules together

/// Returns nothing after an error; `report` then has the errors.
std::optional<Imported> import_kong(std::span<const YamlDocument> documents, ImportReport& report);

}  // namespace starling
