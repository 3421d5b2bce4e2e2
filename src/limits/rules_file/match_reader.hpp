/// Reads a `match` map: the keys and values that a descriptor must have for a rule, an override or a list
/// entry. `Matcher::read` says how a value is written.
///
/// A value that looks like an address but is not one gives only a warning, because any text is allowed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// The result is sorted by key, and empty only after an error. `what` is the beginning of error messages.
/// `rule` says whose case is ignored.
std::vector<Matcher> read_match(YamlReader& reader, const YamlNode& node, std::string_view what,
                                const Rule& rule);
/// The same for an override or a list entry: one match for each combination of the values of its lists, so
/// that `MatchIndex` finds each with one lookup.
std::vector<std::vector<Matcher>> read_matches(YamlReader& reader, const YamlNode& node,
                                               std::string_view what, const Rule& rule);

/// A text for comparing matches: the same for two matches if and only if the matches are the same.
std::string identity(const std::vector<Matcher>& match);

}  // namespace starling
