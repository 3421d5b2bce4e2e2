/// Reads everything that `starling node` needs before it opens a port: settings, rules and secrets.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "app/place_defaults.hpp"
#include "app/reference_environment.hpp"
#include "config/config_watcher.hpp"
#include "config/settings.hpp"
#include "log/log.hpp"
#include "wire/key_ring.hpp"
#include "xds/client.hpp"

namespace starling {

struct NodeInputs {
  std::optional<ReferenceEnvironment> reference;
  Environment environment;
  PlaceDefaults defaults = {};
  ConfigWatcher::Understand understand = understand_config;
  std::optional<EnvoyFolder> envoy;
  ConfigTexts texts;
  ConfigFile file;
  LoadedSettings loaded;
  std::string token;
  wire::KeyRing keys;
  std::string unused_key_file = {};  ///< as in `NodeStatus`
  std::optional<xds::Client::Options> xds;
};

struct StartError {
  std::vector<std::string> lines;
  int exit_code = 1;
};

std::expected<NodeInputs, StartError> read_node_inputs(const std::map<std::string, std::string>& flags,
                                                       bool as_reference);

/// Logs what is allowed, but probably not meant.
void warn_about(const NodeInputs& inputs, const Log& log);

}  // namespace starling
