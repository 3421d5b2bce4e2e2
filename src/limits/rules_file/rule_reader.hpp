/// Reads one rule from a configuration file. Checks that concern several rules (names, `replaces`) follow in
/// config_merge.hpp, when all rules are read.
#pragma once

#include <string>
#include <vector>

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// A rule and the positions of its parts in the file, for messages that concern several rules.
struct PlacedRule {
  Rule rule;  ///< with an empty domain
  Place place;
  std::vector<Place> replaces;  ///< of each name in `rule.replaces`
  bool sound = false;           ///< false: it has errors, and only its name can be used
  bool has_admission = false;   ///< false: that of the file applies
};

PlacedRule read_rule(YamlReader& reader, const YamlNode& node, const std::string& file);

}  // namespace starling
