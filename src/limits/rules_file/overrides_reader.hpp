/// Reads the parts of a rule that concern only some of its callers: `overrides`, `enforcing` and `ignoring`.
///
/// Such an entry is only compared with descriptors that the rule matches. If none of them can fit the entry,
/// it looks like a limit but has no effect, so it is an error. Examples are another value for a key for which
/// the rule requires one value, and a further key although the rule is exact.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

/// True if every descriptor that `rule` matches also fits `matcher`.
bool is_implied(const Rule& rule, const Matcher& matcher);

class OverridesReader {
 public:
  /// `match` and `exact` of `rule` must be read already. An empty `match` (as after an error in it)
  /// contradicts nothing. `unit`: as for `read_limits`. All arguments must outlive this object.
  OverridesReader(YamlReader& reader, Rule& rule, std::optional<LimitUnit>& unit)
      : reader_(reader), rule_(rule), unit_(unit) {}

  void read_overrides(const YamlNode& node);
  /// `list`: "enforcing" or "ignoring".
  void read_callers(const YamlNode& node, std::string_view list, std::vector<Caller>& out);
  /// Warns about callers that are in both lists.
  void warn_of_contradictions(const YamlNode& node);

 private:
  using Matches = std::vector<std::vector<Matcher>>;

  /// Returns all but the match.
  Override read_override(const YamlNode& node, Matches& matches);
  std::vector<Caller> read_entry(const YamlNode& node, std::string_view list);
  Caller read_principal(const YamlNode& node, std::string_view list);
  void demand_meetable(const YamlNode& node, std::string_view what, const std::vector<Matcher>& match);

  YamlReader& reader_;
  Rule& rule_;
  std::optional<LimitUnit>& unit_;
};

}  // namespace starling
