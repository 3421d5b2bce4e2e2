#include "app/default_state_dir.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <span>
#include <string_view>
#include <system_error>

#include "base/keyed_hash.hpp"

namespace starling {
namespace {

namespace fs = std::filesystem;

/// Empty unless the variable has an absolute path.
std::string_view path_in(const char* variable, const Environment& environment) {
  const char* value = environment(variable);
  return value != nullptr && *value == '/' ? value : "";
}

/// Two projects of one user may differ in nothing but the path of their rules.
std::uint64_t hash_of_path(const std::string& rules) {
  std::error_code error;
  const std::string path = rules.empty() ? "" : (fs::absolute(rules, error) / "").lexically_normal().string();
  return KeyedHash("state-dir")(std::as_bytes(std::span(path)));
}

/// Every later version must find this name again.
std::string folder_name(const Settings& settings) {
  // The nodes that run on one machine at the same time differ in their port, or in their address.
  std::string node = std::to_string(settings.heartbeat_port);
  if (const auto& bind = settings.bind; bind && !bind->is_unspecified() && *bind != Address::v4(127, 0, 0, 1))
    node += "-" + bind->to_string();
  return fmt::format("{}-{:016x}", node, hash_of_path(settings.config));
}

std::string usual_state_dir(const Settings& settings, const Environment& environment) {
  // The files of a pod end with it. Manifests that have a volume name it.
  if (environment("KUBERNETES_SERVICE_HOST") != nullptr) return {};

  // systemd and the image set this. A unit can list several directories.
  if (const auto given = path_in("STATE_DIRECTORY", environment); !given.empty())
    return std::string(given.substr(0, given.find(':')));

  // A node that takes any free port cannot be told from others.
  if (settings.heartbeat_port == 0) return {};
  if (const auto states = path_in("XDG_STATE_HOME", environment); !states.empty())
    return fmt::format("{}/starling/{}", states, folder_name(settings));
  const auto home = path_in("HOME", environment);
  return home.empty() ? "" : fmt::format("{}/.local/state/starling/{}", home, folder_name(settings));
}

}  // namespace

std::string default_state_dir(const Settings& settings, const Environment& environment) {
  const std::string path = usual_state_dir(settings, environment);
  if (path.empty()) return {};
  std::error_code error;
  if (fs::create_directories(path, error)) fs::permissions(path, fs::perms::owner_all, error);

  // An empty read-only place is no fault. But saved files are always read, and failed writes beside them are
  // reported.
  const bool has_files = fs::exists(path, error) && !fs::is_empty(path, error);
  return has_files || ::access(path.c_str(), W_OK | X_OK) == 0 ? path : "";
}

}  // namespace starling
