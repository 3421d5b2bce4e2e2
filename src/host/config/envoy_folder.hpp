/// Finds the files that envoyproxy/ratelimit reads: all below its directory, with any name
/// (its provider/file_provider.go, and the loader of lyft/goruntime).
#pragma once

#include <string>
#include <vector>

namespace starling {

/// What the variables of that service say.
struct EnvoyFolder {
  bool has_dot_files = true;
  bool has_namesakes = false;  ///< `config.yaml` and `config.d` beside the directory `config` count too
  bool merges_domains = false;

  /// Sorted by name. Stops after `files_max` + 1. Follows links, as those of a ConfigMap, but to each place
  /// once.
  std::vector<std::string> files_below(const std::string& directory, std::size_t files_max) const;
};

}  // namespace starling
