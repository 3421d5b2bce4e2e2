/// Writes rules as text in the format of Starling's own rules file. Reading the text gives the same rules.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

/// `comments` come first, one line each. Settings with their default value are not written. `Rule::from` is
/// not written either, because no file sets it. Each run of rules of one domain becomes a YAML document.
std::string write_rules(const RuleSet& set, const std::vector<std::string>& comments);

/// Writes a text as YAML, valid also inside braces and brackets. It gets double quotes if a YAML reader could
/// take the plain text for anything else.
std::string yaml_text(std::string_view text);

}  // namespace starling
