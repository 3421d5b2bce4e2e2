/// Reads the text of one configuration file, and makes all checks that need no other file.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rules_file/config_file.hpp"
#include "rules_file/prices_reader.hpp"
#include "rules_file/rule_reader.hpp"

namespace starling {

struct ConfigDocument {
  template <class T>
  struct Said {
    T value;  // no `{}` here: clang 22 crashes on it
    Place place;
  };
  std::string file;
  std::optional<Said<std::string>> domain;
  std::optional<Said<bool>> learning;
  bool has_rules = false;
  std::vector<PlacedRule> rules;  ///< including those with errors
  std::vector<PlacedPrice> prices;
  std::vector<ConfigSetting> settings;
  std::vector<ConfigError> errors;
  std::vector<ConfigError> warnings;
};

/// Returns the YAML documents of a file, at least one. They count like files of a directory.
std::vector<ConfigDocument> read_documents(std::string_view text, const std::string& file);

}  // namespace starling
