/// Parses the URL of a node, `http[s]://host[:port][/path]`, as given to `--server`.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace starling::http {

struct Url {
  std::string host;  ///< a name or an address; IPv6 without its brackets
  std::uint16_t port = 80;
  std::string target = "/";  ///< path and query
  bool is_tls = false;

  std::string authority() const;  ///< "host:port", with brackets around IPv6
  std::string server() const;     ///< "http://host:port", for messages
};

/// Errors say what was expected and what was found.
std::expected<Url, std::string> parse_url(std::string_view text);

}  // namespace starling::http
