/// Reads what a rule does about callers that fail: `ban`, `count_statuses` and `message`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// One time or a list of times, in seconds.
std::vector<std::uint32_t> read_ban(YamlReader& reader, const YamlNode& node);
/// One status or a list of them.
Statuses read_statuses(YamlReader& reader, const YamlNode& node);
std::string read_message(YamlReader& reader, const YamlNode& node);
/// Warns if the statuses are those of a rule against scanners, which would also deny browsers.
void suggest_count_open(YamlReader& reader, Place place, const Statuses& statuses);

}  // namespace starling
