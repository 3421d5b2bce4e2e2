/// Refuses keys of a rule that do not work together, and names what to write instead.
#pragma once

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// Call it when the whole rule is read, with its overrides and the `admission` of its file. Reports one error
/// at most.
void check_combinations(YamlReader& reader, Place place, const Rule& rule);

}  // namespace starling
