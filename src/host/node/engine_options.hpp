/// Converts the settings of a node to the options of its engine.
#pragma once

#include <cstdint>
#include <string>

#include "config/settings.hpp"
#include "discovery/pod_home.hpp"
#include "engine/engine.hpp"

namespace starling {

/// Values that are not in the settings, because they differ at every start or are known only then.
struct EngineIdentity {
  OriginId origin;         ///< random, not 0
  std::uint64_t seed = 0;  ///< random
  std::string node_name;
  std::uint16_t sync_port = 0;  ///< the actual port of the socket
  bool has_neighborhood = false;
  std::optional<PodHome> home = {};
};

EngineOptions engine_options(const Settings& settings, EngineIdentity identity);

}  // namespace starling
