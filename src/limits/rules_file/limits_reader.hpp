/// Reads the `limits` of a rule or an override: amounts and window lengths.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// Window lengths are unique. Empty only after an error. All limits of a rule have one unit: `unit` is that
/// of the limits which were read before, and then that of these. `of_rule`: for an override, the limits of
/// its rule.
std::vector<Limit> read_limits(YamlReader& reader, const YamlNode& node, std::optional<LimitUnit>& unit,
                               std::span<const Limit> of_rule = {});
/// Nothing if it is no amount; the caller reports that. "1.000" is one, with a warning, only as money.
std::optional<Hits> read_hits(YamlReader& reader, const YamlNode& node, std::string_view what,
                              LimitUnit unit);
/// How many calls may run at the same time. Nothing after an error.
std::optional<Hits> read_at_once(YamlReader& reader, const YamlNode& node, std::string_view what);

}  // namespace starling
