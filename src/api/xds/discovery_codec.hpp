/// The two messages of xDS, state of the world, with limits as resources.
///
/// Each resource becomes the text of a file of envoyproxy/ratelimit, as it does in that service
/// (config_xds.go). So one importer decides what files and resources mean.
/// Field numbers: envoy/service/discovery/v3/discovery.proto, ratelimit/config/ratelimit/v3/rls_conf.proto.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "import/import.hpp"

namespace starling::xds {

using Pairs = std::vector<std::pair<std::string, std::string>>;

/// Of "a=1,b=2". Items without the separator are left out.
Pairs pairs_of(std::string_view list, char separator);

struct DiscoveryRequest {
  std::string node_id;
  Pairs node_metadata;
  std::string version;  ///< the last one that was accepted
  std::string nonce;    ///< of the response that this answers
  std::string refusal;  ///< makes it a NACK
};
std::string encode(const DiscoveryRequest& request);

struct DiscoveryResponse {
  std::string version;
  std::string nonce;
  /// Sorted, because servers send them in any order, and all nodes must make the same rules. Error: one line.
  std::expected<std::vector<ImportText>, std::string> files;
};
DiscoveryResponse decode_response(std::string_view bytes);

}  // namespace starling::xds
