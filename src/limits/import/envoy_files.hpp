/// Chooses the files of a directory that are configurations of envoyproxy/ratelimit.
///
/// That service reads every file, and loads nothing if one is no configuration or repeats a domain. But users
/// keep notes and backups beside the *plain* files, the YAML files at the top. Such directories must load.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "import/import.hpp"

namespace starling {

struct SkippedFile {
  std::string file;
  std::string why;
  bool has_limits = false;  ///< it is a configuration and no backup, so it may be the one that is meant
};

class EnvoyFileChoice {
 public:
  /// `is_plain`: true for the YAML files at the top of the directory.
  EnvoyFileChoice(std::function<bool(const std::string&)> is_plain, bool merges_domains)
      : is_plain_(std::move(is_plain)), merges_domains_(merges_domains) {}

  /// Removes notes, and files that repeat a domain, from `texts`. Plain files stay.
  std::vector<SkippedFile> choose(std::vector<ImportText>& texts) const;
  /// These files are in force. They stay as long as they exist: no copy takes their place, and a mistake in
  /// them is an error.
  void on_accepted(const std::vector<ImportText>& texts);

 private:
  /// Of two files with one domain, that with the lower rank is read.
  enum class Rank : std::uint8_t { kept, other, backup };
  Rank rank_of(const std::string& file) const;

  std::function<bool(const std::string&)> is_plain_;
  bool merges_domains_;
  std::set<std::string> in_force_;
};

}  // namespace starling
