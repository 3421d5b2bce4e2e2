/// Merges the files that were read into one configuration, and checks how their rules fit together.
///
/// Rule names are unique over all files, because counters are identified by rule name. `replaces` must name
/// existing rules and must not form a cycle: in a cycle every rule would be replaced, and nothing enforced.
#pragma once

#include <expected>
#include <vector>

#include "rules_file/config_file.hpp"
#include "rules_file/document_reader.hpp"

namespace starling {

std::expected<ConfigFile, std::vector<ConfigError>> merge(std::vector<ConfigDocument> documents,
                                                          std::string_view default_domain);

}  // namespace starling
