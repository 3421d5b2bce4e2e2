/// Reads a file or a directory as a node does that starts with it, for commands that need no node.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "config/config_source.hpp"
#include "config/settings.hpp"

namespace starling::cli {

/// The path `-` is standard input. Settings are not checked.
std::expected<ConfigFile, ConfigProblems> read_config(const std::string& path);

struct LoadedConfig {
  ConfigFile file;
  Settings settings;  ///< only from the file, because the variables of this process are not a node's
};

/// Nothing after errors, which it prints to stderr.
std::optional<LoadedConfig> load_config(const std::string& path);

}  // namespace starling::cli
