#include "xds/envoy_config.hpp"

#include <utility>

#include "base/shown_text.hpp"
#include "xds/discovery_codec.hpp"

namespace starling::xds {

tl::expected<ConfigFile, std::vector<ConfigError>> read_envoy_config(std::span<const ImportText> files,
                                                                     EnvoyModes modes) {
  if (files.empty()) return ConfigFile{.has_rules = true};
  const auto at = [&](const Place& place, const std::string& message) {
    return ConfigError{
        .file = files[place.file].file, .line = place.line, .column = place.column, .message = message};
  };
  const auto imported = import_rules(ImportFrom::envoy, files);
  if (!imported) {
    std::vector<ConfigError> errors;
    for (const ImportError& error : imported.error()) errors.push_back(at(error.place, error.message));
    return tl::unexpected(std::move(errors));
  }
  auto config = parse_config(native_file(*imported, ImportFrom::envoy, "Envoy"), "imported rules");
  if (!config) return config;
  config->warnings.clear();
  for (const ImportNote& note : imported->notes)
    if (note.kind == ImportNote::Kind::not_carried) config->warnings.push_back(at(note.place, note.message));
  for (Rule& rule : config->rules.rules) {
    if (rule.domain.empty()) rule.domain = config->rules.domain;
    rule.from = "imported";
    rule.admission = modes.admission;
    rule.quota_mode = rule.quota_mode || modes.quota;
    if (!modes.shadow) continue;
    rule.learning = true;
    for (Override& each : rule.overrides) each.learning.reset();
  }
  config->rules.learning = modes.shadow;  // for limits that come with requests
  return config;
}

tl::expected<ServerRules, std::string> rules_of(const DiscoveryResponse& response, EnvoyModes modes) {
  if (!response.files) return tl::unexpected(response.files.error());
  // Line and column are those of a text that the operator has never seen.
  const auto text_of = [](const ConfigError& error) { return "domain " + error.file + ": " + error.message; };
  auto config = read_envoy_config(*response.files, modes);
  if (!config) return tl::unexpected(text_of(config.error().front()));
  for (Rule& rule : config->rules.rules) rule.from = "xDS";
  return ServerRules{.version = shown(response.version),
                     .rules = std::move(config->rules),
                     .loss = config->warnings.empty() ? "" : text_of(config->warnings.front())};
}

}  // namespace starling::xds
