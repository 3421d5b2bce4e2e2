/// Parses the value of --server: a URL, or a host with or without a port. A host alone means the admin port.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "http/url.hpp"

namespace starling::cli {

/// "http://host[:port]" (port 80, as in any URL); "host", "host:port", "::1", "[::1]:9090" (port 9090).
/// Errors say what was expected and what was found.
std::expected<http::Url, std::string> parse_server(std::string_view text);

}  // namespace starling::cli
