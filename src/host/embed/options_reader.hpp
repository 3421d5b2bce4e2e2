/// Converts the options of the public API to those of the internal classes.
///
/// Values and rules are checked by the same code as for `starling node`: values by its table of settings,
/// rules by the reader of rules files.
#pragma once

#include <starling/engine.hpp>
#include <starling/node.hpp>

#include <expected>
#include <string>
#include <string_view>

#include "engine/engine.hpp"
#include "node/engine_driver.hpp"
#include "rules_file/config_file.hpp"

namespace starling::embed {

/// The result, or the text of an `Error`: one line for each problem.
template <class T>
using Read = std::expected<T, std::string>;

struct NodePlan {
  starling::EngineDriver::Options options;
  std::vector<std::string> warnings;  ///< about the rules, one line each
};

struct EnginePlan {
  starling::EngineOptions options;
  RuleSet rules;
};

/// Reads `rules_path` from disk, if it is set.
Read<NodePlan> read_options(const NodeOptions& options);
Read<EnginePlan> read_options(const EngineOptions& options);

/// Reads rules from YAML text. Its `settings:` must be valid too.
Read<ConfigFile> read_rules(std::string_view yaml);

}  // namespace starling::embed
