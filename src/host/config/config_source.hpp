/// Reads the configuration from disk: a file, or a directory of files.
///
/// In a directory, the files named *.yaml or *.yml are read in the order of their names. Names that begin
/// with a dot are ignored: editors and Kubernetes use them for their own files. The number and size of the
/// files are bounded. Each problem is reported as one line of text.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/envoy_folder.hpp"
#include "rules_file/config_file.hpp"

namespace starling {

inline constexpr std::size_t config_files_max = 1000;

using ConfigTexts = std::vector<ConfigText>;
struct ConfigProblems {
  std::vector<std::string> lines;  ///< one message for each problem; never empty
  bool is_missing = false;         ///< true: there is no file, or it cannot be read
  bool is_empty = false;           ///< true: the directory is there, and has no file

  friend bool operator==(const ConfigProblems&, const ConfigProblems&) = default;
};

/// Reads the files without parsing them. Blocks; may be called on any thread. With `envoy`, its further
/// files come after the others.
std::expected<ConfigTexts, ConfigProblems> read_config_texts(const std::string& path,
                                                             const std::optional<EnvoyFolder>& envoy = {});
/// True for a file that is read without an `EnvoyFolder` too.
bool is_plain_config_file(const std::string& directory, const std::string& file);

/// Parses the texts. Slow: about a second per MB.
std::expected<ConfigFile, ConfigProblems> understand_config(const ConfigTexts& texts);
/// The same, with the value of --default-domain.
std::expected<ConfigFile, ConfigProblems> understand_with_domain(std::string_view default_domain,
                                                                 const ConfigTexts& texts);

/// Identifies the state of the files by path, inode, size and times, without reading them. As long as it
/// stays the same, the files have not changed. If they cannot be read, the result describes the error.
std::string config_fingerprint(const std::string& path, const std::optional<EnvoyFolder>& envoy = {});

/// The directory to watch for changes: `path` itself if it is a directory, else the directory of the file. If
/// that does not exist, the closest one above it that does: there the missing one will appear.
std::string config_directory(const std::string& path);

/// True if a change of the entry `name` in that directory may change the configuration, and not only an
/// unrelated file. Names that begin with `..` count: the files of a ConfigMap are symlinks through `..data`.
bool concerns_config(const std::string& path, std::string_view name);

}  // namespace starling
