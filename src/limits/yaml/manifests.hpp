/// Finds the configurations in Kubernetes manifests.
///
/// People keep the configuration of a limiter as the text of a ConfigMap, and save what `kubectl get -o yaml`
/// prints: a `List`.
#pragma once

#include <string_view>
#include <vector>

#include "yaml/yaml_tree.hpp"

namespace starling {

/// The `kind` of a Kubernetes resource; empty if the node is something else.
std::string_view manifest_kind(const YamlNode& node);

struct YamlDocument {
  YamlNode root;
  std::size_t number = 0;      ///< in its text, from 0
  bool is_from_a_map = false;  ///< its text is one of a ConfigMap, which can have texts for other programs
};

struct Unwrapped {
  /// Configurations, and resources of other kinds, in the order of the file.
  std::vector<YamlDocument> documents;
  /// Texts of ConfigMaps that are no map in YAML, such as scripts, with the reason.
  std::vector<YamlError> skipped;
};

/// Replaces each `List` by its items, and each ConfigMap by the documents in its texts. `text` is that of
/// which `documents` were read, for the places in it. Error: a text with a name such as config.yaml is
/// invalid YAML.
std::expected<Unwrapped, YamlError> unwrap_manifests(YamlTree& tree, std::span<const YamlNode> documents,
                                                     std::string_view text, const YamlBounds& bounds);

}  // namespace starling
