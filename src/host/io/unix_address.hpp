/// Parses the address of a Unix domain socket, such as `unix:/run/starling/http.sock`, with optional
/// permissions.
#pragma once

#include <sys/un.h>

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

/// Longest path that the system accepts for a socket, without the terminating zero.
inline constexpr std::size_t unix_path_bytes_max = sizeof(sockaddr_un::sun_path) - 1;
inline constexpr std::size_t unix_listeners_max = 8;

/// By default every user of the machine may connect, as with a TCP port: the gateway beside a node usually
/// runs as another user. To restrict access, set `?mode=0660`, or use a directory that other users cannot
/// enter.
inline constexpr unsigned unix_mode_default = 0666;

struct UnixAddress {
  std::string path;  ///< absolute
  unsigned mode = unix_mode_default;

  /// Accepts `unix:/path` and `unix:/path?mode=0660`. Error: what was expected and what was found.
  static std::expected<UnixAddress, std::string> parse(std::string_view text);
  std::string to_string() const { return "unix:" + path; }

  bool operator==(const UnixAddress&) const = default;
};

/// Reads a comma-separated list that names each path once. Error: what was expected and what was found.
std::expected<std::vector<UnixAddress>, std::string> parse_unix_addresses(std::string_view text);

}  // namespace starling
