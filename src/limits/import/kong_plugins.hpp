/// Finds Kong's rate limiting plugins in a Kong configuration, and what they are attached to.
///
/// A declarative file (`_format_version`) has plugins at the top level and within services, routes, consumers
/// and consumer groups. A plugin at the top level can name what it is attached to, by name or by id. In
/// Kubernetes a plugin is a resource (`kong_resources.hpp`).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "import/report.hpp"
#include "yaml/manifests.hpp"

namespace starling {

/// What a plugin is attached to. An empty text means no restriction.
struct KongScope {
  std::string consumer;
  std::string consumer_group;
  std::string route;
  std::string service;
  /// `route` and `service` may have a `*`: Kong's ingress controller makes several of one resource.
  bool has_patterns = false;
};

struct KongPlugin {
  enum class Kind : std::uint8_t { rate_limiting, rate_limiting_advanced };
  Kind kind = Kind::rate_limiting;
  Place place;
  std::string instance_name;  ///< empty: none
  KongScope scope;
  bool attached = true;  ///< false: in Kubernetes, if no resource in the files names it
  Place config_place;
  std::vector<YamlEntry> config;
};

/// After an error `report` has the errors.
std::vector<KongPlugin> find_kong_plugins(std::span<const YamlDocument> documents, ImportReport& report);

/// Starts a plugin of that name with the `config` of `node`. Returns nothing for other plugins; those of the
/// rate limiting family are reported. `shared`: settings for what the config does not set, or null.
std::optional<KongPlugin> start_kong_plugin(std::string_view name, const YamlNode& node,
                                            const YamlNode* shared, ImportReport& report);

}  // namespace starling
