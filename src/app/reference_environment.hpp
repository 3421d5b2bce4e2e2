/// Reads the variables of envoyproxy/ratelimit (its settings.go), for a binary that is started
/// under that name. Under its own name it reads none, because many platforms set `PORT` for every program.
#pragma once

#include <expected>
#include <map>
#include <string>
#include <vector>

#include "config/envoy_folder.hpp"
#include "xds/discovery_codec.hpp"
#include "xds/envoy_config.hpp"

namespace starling {

struct ReferenceEnvironment {
  struct Value {
    std::string text;
    std::string variable;  ///< that has said it
  };
  /// By the variable of Starling, which goes first if it is set too.
  std::map<std::string, Value> settings;
  bool has_envoy_files = false;  ///< the files of `STARLING_CONFIG` in `settings` have that service's format
  EnvoyFolder folder;            ///< of these files
  bool needs_domain = false;
  xds::EnvoyModes modes;
  xds::Pairs xds_headers;  ///< no setting, because the status shows those, and these may be secret
  std::vector<std::string> not_needed;
  std::vector<std::string> not_supported;  ///< they ask for something that Starling does not do
};

/// `variables`: as `environ`. Error: one line that names the variable.
std::expected<ReferenceEnvironment, std::string> read_reference_environment(const char* const* variables);

}  // namespace starling
