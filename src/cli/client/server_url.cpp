#include "cli/client/server_url.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/endpoint.hpp"
#include "base/shown_text.hpp"

namespace starling::cli {
namespace {

constexpr std::uint16_t admin_port = 9090;

/// True for an IPv6 address without brackets: its colons do not start a port.
bool is_bare_ipv6(std::string_view text) {
  const std::string_view address = text.substr(0, text.find('%'));  // the zone of a link-local address
  return std::count(text.begin(), text.end(), ':') >= 2 && Address::parse(address).has_value();
}

bool names_a_port(std::string_view authority) {
  const std::size_t behind_address = authority.starts_with('[') ? authority.find(']') : 0;
  return behind_address != std::string_view::npos &&
         authority.find(':', behind_address) != std::string_view::npos;
}

}  // namespace

std::expected<http::Url, std::string> parse_server(std::string_view text) {
  // A password would be visible in the process list, in shell histories and in error messages.
  const std::size_t scheme = text.find("://");
  const std::string_view rest = text.substr(scheme == std::string_view::npos ? 0 : scheme + 3);
  if (rest.substr(0, rest.find_first_of("/?#")).contains('@'))
    return std::unexpected<std::string>(
        "expected a host and a port, found a user name or password before an @; nodes use no passwords: to "
        "send an admin token, use --token-file");
  if (scheme != std::string_view::npos) return http::parse_url(text);
  auto url =
      http::parse_url(is_bare_ipv6(text) ? fmt::format("http://[{}]", text) : fmt::format("http://{}", text));
  if (!url)
    return std::unexpected(fmt::format(
        "expected a host, host:port or http://host:port, such as 127.0.0.1 or [::1]:9090, found {}",
        in_quotes(text)));
  const bool has_port = !is_bare_ipv6(text) && names_a_port(text.substr(0, text.find_first_of("/?#")));
  if (!has_port) url->port = admin_port;
  return url;
}

}  // namespace starling::cli
