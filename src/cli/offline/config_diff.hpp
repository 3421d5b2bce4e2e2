/// Compares two configurations for `starling config diff`: what changes, and what a reload would cost.
///
/// Values are compared as `starling rules` prints them, so a new key of a rule needs no code here.
#pragma once

#include <string>

#include "base/time.hpp"
#include "cli/offline/loaded_config.hpp"
#include "cli/terminal/output.hpp"

namespace starling::cli {

struct ConfigChange {
  const LoadedConfig& before;
  const LoadedConfig& after;
  /// A node passes its rules here, so that it need not copy them.
  const RuleSet& rules_before = before.file.rules;
  const RuleSet& rules_after = after.file.rules;
};

/// The lists `changes`, `lost_counts`, `orphaned_overrides` and `stops_denying`, for a reload at `wall`.
Json diff_document(const ConfigChange& change, WallTime wall);
std::string render_diff(const Json& document);

}  // namespace starling::cli
