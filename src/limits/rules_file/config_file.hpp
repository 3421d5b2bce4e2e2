/// Reads the configuration of a node, rules and optional settings, from YAML text.
///
/// Parsing is strict, because a misspelt key that is silently ignored is a limit that is silently missing.
/// Unknown and duplicate keys, wrong types and impossible values are errors. Each error has file:line:column,
/// what was expected and what was found, and all errors are reported at once. A value that is valid but
/// probably a mistake gives a warning. This code does no I/O: the caller reads the files and passes their
/// texts.
///
/// Several files form one configuration, and all their rules apply. The rules of each file belong to the
/// `domain` that this file names, and follow its `learning`. Settings and prices apply to all files, so two
/// files must not contradict each other.
#pragma once

#include <expected>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rules/rules.hpp"

namespace starling {

inline constexpr std::size_t config_bytes_max = std::size_t{128} * 1024 * 1024;  ///< of all files together
inline constexpr std::size_t config_errors_max = 100;                            ///< reported at once
inline constexpr std::size_t config_warnings_max = 100;

/// The error message for more than `rules_max` rules.
const std::string& too_many_rules();

struct ConfigError {
  std::string file;
  int line = 0;    ///< from 1; 0: the file as a whole
  int column = 0;  ///< from 1
  std::string message;

  /// "rules.yaml:3:5: message"; `label`, such as "warning: ", is put before the message.
  std::string to_string(std::string_view label = "") const;
};

/// One entry of a file's `settings:` map. The node checks keys and values, not this reader.
struct ConfigSetting {
  std::string key;
  std::string value;
  int line = 0;  ///< of the key
  int column = 0;
  std::string file = {};
};

struct ConfigFile {
  RuleSet rules;
  bool has_rules = false;  ///< false: there was no `rules:` key, and `rules` is the built-in set
  std::vector<ConfigSetting> settings;
  std::vector<ConfigError> warnings;  ///< at most `config_warnings_max`, in the order of the files
  std::vector<std::string> unread = {};  ///< those of them that tell of a file whose limits are left out
  std::string learning_spread = {};      ///< the warning that one file's `learning` reaches another's domain
  std::string default_domain = {};       ///< as `rules.domain`, also after the rules were moved away
  bool is_domain_named = false;          ///< by the setting; else the order of the files decides
  std::map<std::string, std::string> files_by_domain = {};  ///< the first file with rules in each
};

/// The setting that names `RuleSet::domain`. Unlike the others, it changes with a reload.
inline constexpr std::string_view default_domain_setting = "default-domain";

struct ConfigText {
  std::string file;  ///< its name, for messages and for `Rule::from`
  std::string text;

  friend bool operator==(const ConfigText&, const ConfigText&) = default;
};

/// Reads all files as one configuration. On failure: the errors in the order of the files, at most
/// `config_errors_max`. One error rejects the whole configuration. `default_domain`: the value
/// of that flag or variable; may be empty.
std::expected<ConfigFile, std::vector<ConfigError>> parse_configs(std::span<const ConfigText> texts,
                                                                  std::string_view default_domain = {});

/// The same for one file.
std::expected<ConfigFile, std::vector<ConfigError>> parse_config(std::string_view text,
                                                                 const std::string& file);

}  // namespace starling
