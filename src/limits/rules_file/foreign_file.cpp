#include "rules_file/foreign_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/shown_text.hpp"
#include "yaml/manifests.hpp"

namespace starling {
namespace {

struct Foreign {
  std::string_view key;  ///< of the outermost map
  std::string_view what;
  std::string_view from;  ///< for `starling config import --from`
};

constexpr std::array<Foreign, 8> all{{
    {"descriptors", "the configuration of Envoy's rate limit service", "envoy"},
    {"_format_version", "Kong's declarative configuration", "kong"},
    {"services", "Kong's declarative configuration", "kong"},
    {"plugins", "Kong's declarative configuration", "kong"},
    {"rateLimit", "the configuration of Spinnaker's Gate", "spinnaker"},
    {"rate-limit", "the configuration of Spinnaker's Gate", "spinnaker"},
    {"KongPlugin", "a KongPlugin", "kong"},
    {"KongClusterPlugin", "a KongClusterPlugin", "kong"},
}};

}  // namespace

std::string foreign_file_advice(const YamlNode& root, std::string_view file) {
  if (root.find("rules") != nullptr) return {};  // also with other keys, which are then reported by name
  const std::string_view kind = manifest_kind(root);
  const auto* const foreign = std::find_if(all.begin(), all.end(), [&](const Foreign& each) {
    return root.find(each.key) != nullptr || kind == each.key;
  });
  if (foreign != all.end())
    return fmt::format("expected `rules`, found {}; convert it with `starling config import --from {} {}`",
                       foreign->what, foreign->from, shown(file));
  if (kind.empty()) return {};
  return fmt::format("expected `rules`, found a Kubernetes resource of the kind {}", in_quotes(kind));
}

}  // namespace starling
