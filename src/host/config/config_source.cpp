#include "config/config_source.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <system_error>

namespace starling {
namespace {

namespace fs = std::filesystem;

std::unexpected<ConfigProblems> problem(std::string line) {
  return std::unexpected(ConfigProblems{.lines = {std::move(line)}});
}

std::unexpected<ConfigProblems> missing(std::string line) {
  return std::unexpected(ConfigProblems{.lines = {std::move(line)}, .is_missing = true});
}

std::unexpected<ConfigProblems> unreadable(const std::string& path, std::string_view why) {
  if (why == std::strerror(EACCES))
    return missing(
        fmt::format("{}: expected a readable YAML file or a directory of them, found: {}; let user {} read "
                    "it, for example with `chmod -R a+rX`",
                    path, why, ::geteuid()));
  return missing(fmt::format(
      "{}: expected a readable YAML file or a directory of them, found: {}; check the path given by "
      "--config or STARLING_CONFIG",
      path, why));
}

bool is_directory(const std::string& path) {
  std::error_code ignored;
  return fs::is_directory(path, ignored);
}

/// envoyproxy/ratelimit looks for namesakes in the parent, so the directory itself need not exist.
bool has_only_parent(const std::string& path, const std::optional<EnvoyFolder>& envoy) {
  std::error_code ignored;
  return envoy && envoy->has_namesakes &&
         fs::symlink_status(path, ignored).type() == fs::file_type::not_found &&
         is_directory(fs::path(path).parent_path().string());
}

bool is_config_name(std::string_view name) {
  return !name.starts_with('.') && (name.ends_with(".yaml") || name.ends_with(".yml"));
}

/// Sorted by name.
std::expected<std::vector<std::string>, ConfigProblems> files_in(const std::string& directory,
                                                                 const std::optional<EnvoyFolder>& envoy) {
  std::vector<std::string> files;
  std::error_code error;
  for (fs::directory_iterator item(directory, error), end; !error && item != end; item.increment(error)) {
    const std::string name = item->path().filename().string();
    if (!is_config_name(name)) continue;
    files.push_back((fs::path(directory) / name).string());
    if (files.size() > config_files_max)
      return problem(fmt::format("{}: expected at most {} files *.yaml or *.yml, found more", directory,
                                 config_files_max));
  }
  if (error && !has_only_parent(directory, envoy)) return unreadable(directory, error.message());
  std::sort(files.begin(), files.end());
  if (envoy) {
    // The reference passes over a link to nothing. If all are such, the files are only away.
    const auto is_dangling = [](const std::string& file) {
      std::error_code ignored;
      return fs::status(file, ignored).type() == fs::file_type::not_found;
    };
    if (!std::ranges::all_of(files, is_dangling)) std::erase_if(files, is_dangling);
    for (std::string& file : envoy->files_below(directory, config_files_max))
      if (!is_plain_config_file(directory, file)) files.push_back(std::move(file));
    if (files.size() > config_files_max)
      return problem(
          fmt::format("{}: expected at most {} files below it, found more", directory, config_files_max));
  }
  if (files.empty())
    return std::unexpected(
        ConfigProblems{.lines = {fmt::format(
                           "{}: expected at least one file *.yaml or *.yml in this directory, found none{}",
                           directory, envoy ? "" : "; for the built-in rule leave the path out")},
                       .is_missing = true,
                       .is_empty = true});
  return files;
}

/// Only regular files are read: opening or reading a pipe, a terminal or a device may block for ever.
std::string_view kind_of(const struct stat& found) {
  if (S_ISDIR(found.st_mode)) return "a directory";
  if (S_ISFIFO(found.st_mode)) return "a pipe";
  if (S_ISSOCK(found.st_mode)) return "a socket";
  return "a device";
}

/// Reads a regular file. Stops soon after `config_bytes_max`; the parser then reports that the text is too
/// long.
std::expected<std::string, ConfigProblems> read_text(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  if (fd < 0) return unreadable(path, std::strerror(errno));
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(fdopen(fd, "rb"), &std::fclose);
  if (!file) {
    const std::string why = std::strerror(errno);
    close(fd);
    return unreadable(path, why);
  }
  struct stat found {};
  if (fstat(fd, &found) != 0) return unreadable(path, std::strerror(errno));
  if (!S_ISREG(found.st_mode)) return unreadable(path, kind_of(found));
  std::string text;
  std::string chunk(std::size_t{64} * 1024, '\0');
  while (text.size() <= config_bytes_max) {
    const std::size_t bytes = std::fread(chunk.data(), 1, chunk.size(), file.get());
    if (bytes == 0) break;
    text.append(chunk, 0, bytes);
  }
  if (std::ferror(file.get()) != 0) return unreadable(path, std::strerror(errno));
  return text;
}

std::string fingerprint_of_file(const std::string& path) {
  struct stat found {};
  if (stat(path.c_str(), &found) != 0) return fmt::format("{}: {}\n", path, errno);
  return fmt::format("{}: {} {} {} {}.{} {}.{}\n", path, found.st_dev, found.st_ino, found.st_size,
                     found.st_mtim.tv_sec, found.st_mtim.tv_nsec, found.st_ctim.tv_sec,
                     found.st_ctim.tv_nsec);
}

}  // namespace

bool is_plain_config_file(const std::string& directory, const std::string& file) {
  const fs::path name = fs::path(file).filename();
  return file == directory || (fs::path(directory) / name == file && is_config_name(name.string()));
}

std::expected<ConfigTexts, ConfigProblems> read_config_texts(const std::string& path,
                                                             const std::optional<EnvoyFolder>& envoy) {
  std::vector<std::string> files{path};
  if (is_directory(path) || has_only_parent(path, envoy)) {
    auto found = files_in(path, envoy);
    if (!found) return std::unexpected(std::move(found.error()));
    files = std::move(*found);
  }
  ConfigTexts texts;
  std::size_t bytes = 0;
  for (const std::string& file : files) {
    auto text = read_text(file);
    if (!text && file != path && !is_config_name(fs::path(file).filename().string())) continue;
    if (!text) return std::unexpected(std::move(text.error()));
    bytes += text->size();
    texts.push_back(ConfigText{file, std::move(*text)});
    if (bytes > config_bytes_max) break;  // the parser reports that the text is too long
  }
  return texts;
}

std::expected<ConfigFile, ConfigProblems> understand_config(const ConfigTexts& texts) {
  return understand_with_domain({}, texts);
}

std::expected<ConfigFile, ConfigProblems> understand_with_domain(std::string_view default_domain,
                                                                 const ConfigTexts& texts) {
  auto config = parse_configs(texts, default_domain);
  if (config) return std::move(*config);
  ConfigProblems problems;
  for (const ConfigError& error : config.error()) problems.lines.push_back(error.to_string());
  return std::unexpected(std::move(problems));
}

std::string config_fingerprint(const std::string& path, const std::optional<EnvoyFolder>& envoy) {
  if (!is_directory(path) && !has_only_parent(path, envoy)) return fingerprint_of_file(path);
  const auto files = files_in(path, envoy);
  if (!files) return files.error().lines.front();
  std::string all;
  for (const std::string& file : *files) all += fingerprint_of_file(file);
  return all;
}

std::string config_directory(const std::string& path) {
  if (is_directory(path)) return path;
  fs::path parent = fs::path(path).parent_path();
  while (parent.has_relative_path() && !is_directory(parent.string())) parent = parent.parent_path();
  return parent.empty() ? "." : parent.string();
}

bool concerns_config(const std::string& path, std::string_view name) {
  return name.starts_with("..") || is_config_name(name) || name == fs::path(path).filename().string();
}

}  // namespace starling
