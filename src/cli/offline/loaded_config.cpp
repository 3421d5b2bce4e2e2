#include "cli/offline/loaded_config.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>
#include <vector>

namespace starling::cli {
namespace {

/// Stops reading once the text is longer than `config_bytes_max`; `understand_config` then reports that.
std::expected<ConfigTexts, ConfigProblems> read_standard_input() {
  std::string text;
  std::string chunk(std::size_t{64} * 1024, '\0');
  while (text.size() <= config_bytes_max) {
    const std::size_t bytes = std::fread(chunk.data(), 1, chunk.size(), stdin);
    text.append(chunk, 0, bytes);
    if (bytes == 0) break;
  }
  if (std::ferror(stdin) == 0) return ConfigTexts{{"standard input", std::move(text)}};
  return std::unexpected(
      ConfigProblems{.lines = {fmt::format("standard input: expected YAML, found: {}; pipe a file into it",
                                           std::strerror(errno))}});
}

}  // namespace

std::expected<ConfigFile, ConfigProblems> read_config(const std::string& path) {
  const auto texts = path == "-" ? read_standard_input() : read_config_texts(path);
  return texts ? understand_config(*texts) : std::unexpected(texts.error());
}

std::optional<LoadedConfig> load_config(const std::string& path) {
  auto file = read_config(path);
  const std::vector<std::string> errors = file ? setting_faults(file->settings) : file.error().lines;
  for (const std::string& line : errors) fmt::print(stderr, "{}\n", line);
  if (!errors.empty()) return std::nullopt;
  // Other settings may be incomplete without the node's flags, and neither rules nor counts depend on them.
  std::vector<ConfigSetting> naming;
  for (const ConfigSetting& each : file->settings)
    if (each.key == "attributes" || each.key == "secret-keys" || each.key == "address-keys" ||
        each.key.starts_with("client-prefix-") || each.key == "cluster" || each.key == "state-dir" ||
        each.key == "state-names" || each.key == "max-counters" || each.key == "max-overrides")
      naming.push_back(each);
  auto loaded = load_settings(
      {}, [](const char*) -> const char* { return nullptr; }, naming, path);
  if (loaded) return LoadedConfig{std::move(*file), std::move(loaded->settings)};
  fmt::print(stderr, "{}\n", loaded.error().message);
  return std::nullopt;
}

}  // namespace starling::cli
