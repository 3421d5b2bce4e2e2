/// Compares two configurations for `starling config diff`: what changes, and what a reload would cost.
///
/// Values are compared as `starling rules` prints them, so a new key of a rule needs no code here.
#pragma once

#include <functional>
#include <string>
#include <string_view>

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
  /// If set, it selects further values and patterns to hide, beside those that the settings call secret.
  std::function<bool(std::string_view key, std::string_view value)> hides = {};
};

/// The lists `changes`, `lost_counts`, `orphaned_overrides` and `stops_denying`, for a reload at `wall`.
Json diff_document(const ConfigChange& change, WallTime wall);
std::string render_diff(const Json& document);

}  // namespace starling::cli
