#include "rules_file/config_file.hpp"

#include <fmt/format.h>

#include "rules_file/config_merge.hpp"
#include "rules_file/document_reader.hpp"

namespace starling {

std::string ConfigError::to_string(std::string_view label) const {
  if (line == 0) return fmt::format("{}: {}{}", file, label, message);
  return fmt::format("{}:{}:{}: {}{}", file, line, column, label, message);
}

const std::string& too_many_rules() {
  static const std::string message = fmt::format(
      "rules: expected at most {} rules in all files, found more; write callers with limits of their own as "
      "`overrides` of one rule, which can have {}",
      rules_max, overrides_per_rule_max);
  return message;
}

std::expected<ConfigFile, std::vector<ConfigError>> parse_configs(std::span<const ConfigText> texts,
                                                                  std::string_view default_domain) {
  const auto refuse = [](const std::string& file, std::string message) {
    return std::unexpected(std::vector<ConfigError>{ConfigError{file, 0, 0, std::move(message)}});
  };
  if (texts.empty()) return refuse("configuration", "expected at least one file, found none");
  std::vector<ConfigDocument> documents;
  std::size_t errors_count = 0;
  std::size_t bytes = 0;
  for (const ConfigText& each : texts) {
    bytes += each.text.size();
    if (bytes > config_bytes_max && texts.size() > 1)
      return refuse(each.file,
                    fmt::format("expected at most {} bytes in all files, found more", config_bytes_max));
    for (ConfigDocument& document : read_documents(each.text, each.file)) {
      errors_count += document.errors.size();
      documents.push_back(std::move(document));
    }
    if (errors_count >= config_errors_max) break;  // enough for one report
  }
  return merge(std::move(documents), default_domain);
}

std::expected<ConfigFile, std::vector<ConfigError>> parse_config(std::string_view text,
                                                                 const std::string& file) {
  const ConfigText one{file, std::string(text)};
  return parse_configs(std::span(&one, 1));
}

}  // namespace starling
