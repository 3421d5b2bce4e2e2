/// Finds Kong's rate limiting plugins in Kubernetes resources: KongPlugin and KongClusterPlugin.
///
/// The resources that a plugin is attached to name it in the annotation `konghq.com/plugins`. Kong's ingress
/// controller makes routes and services of them and gives these other names, which are the ones that a
/// gateway can tell: the Ingress `web` in the namespace `shop` becomes the routes
/// `shop.web.SERVICE.HOST.PORT`. A plugin that both a consumer and a route name applies to that consumer on
/// that route only.
///
/// Source: kubernetes-ingress-controller, internal/dataplane/translator and internal/util/rels.
#pragma once

#include <span>
#include <vector>

#include "import/kong_plugins.hpp"

namespace starling {

std::vector<KongPlugin> find_kong_resources(std::span<const YamlNode> resources, ImportReport& report);

}  // namespace starling
