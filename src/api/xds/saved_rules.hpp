/// The last rules of the xDS server in `--state-dir`, for a start while the server and all neighbors are
/// away.
///
/// protocol/succession.md has the format. The functions block.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "engine/rules_exchange.hpp"

namespace starling::xds {

/// Clusters that share a directory have a file each: `owner` tells them apart.
std::string saved_rules_path(const std::string& directory, std::string_view owner);

/// Replaces the file in one step, so several nodes may write it. Returns what went wrong, or nothing.
std::string save_rules(const std::string& path, const SharedRules& rules);

/// Error: what is wrong with the file; empty if there is no file.
std::expected<SharedRules, std::string> read_saved_rules(const std::string& path);

}  // namespace starling::xds
