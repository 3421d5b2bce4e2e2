/// Chooses the files of a directory that are configurations of envoyproxy/ratelimit.
///
/// That service reads every file, and loads nothing if one is no configuration or repeats a domain. Version
/// 0.2.0 reads only the YAML files at the top, so directories with notes and backups are in use, and must go
/// on working.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "import/import.hpp"

namespace starling {

struct SkippedFile {
  std::string file;
  std::string why;
};

/// Removes such files from `texts`, but none for which `is_plain` is true. Those must come first.
std::vector<SkippedFile> choose_envoy_files(std::vector<ImportText>& texts,
                                            const std::function<bool(const std::string&)>& is_plain,
                                            bool merges_domains);

}  // namespace starling
