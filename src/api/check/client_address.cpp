#include "check/client_address.hpp"

#include <algorithm>
#include <span>

#include "base/format.hpp"
#include "check/header_list.hpp"

namespace starling::check {
namespace {

constexpr std::string_view forwarded_for = "x-forwarded-for";

/// Writes into `out`, which is large enough for any address.
std::string_view write(const Address& address, std::span<char> out) {
  const auto& bytes = address.bytes;
  if (!address.is_v4())
    return inet_ntop(AF_INET6, bytes.data(), out.data(), static_cast<socklen_t>(out.size()));
  const auto end = fmt::format_to(out.data(), "{}.{}.{}.{}", bytes[12], bytes[13], bytes[14], bytes[15]);
  return {out.data(), static_cast<std::size_t>(end - out.data())};
}

bool is_port(std::string_view text) {
  constexpr std::size_t digits_max = 5;
  return !text.empty() && text.size() <= digits_max &&
         std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
}

}  // namespace

std::optional<Address> parse_forwarded_address(std::string_view text) {
  if (text.starts_with('[')) {
    const std::size_t close = text.find(']');
    if (close == std::string_view::npos) return std::nullopt;
    const std::string_view behind = text.substr(close + 1);
    if (!behind.empty() && !(behind.front() == ':' && is_port(behind.substr(1)))) return std::nullopt;
    const std::string_view inside = text.substr(1, close - 1);
    if (!inside.contains(':')) return std::nullopt;
    return Address::parse(inside);
  }
  const std::size_t colon = text.find(':');
  const bool one_colon =
      colon != std::string_view::npos && text.find(':', colon + 1) == std::string_view::npos;
  if (!one_colon) return Address::parse(text);
  if (!is_port(text.substr(colon + 1))) return std::nullopt;
  return Address::parse(text.substr(0, colon));
}

ClientAddress::Client ClientAddress::of(const http::RequestView& request) {
  if (trusted_hops_ > 0) {
    if (const auto address = parse_forwarded_address(forwarded_client(request.headers)))
      return client_of(*address);
  } else if (!from_the_right(request.headers, forwarded_for, 1).empty()) {
    ++forwarded_ignored_;
  }
  if (request.from.address.is_unspecified()) return {};
  return client_of(request.from.address);
}

std::string_view ClientAddress::forwarded_client(std::span<const http::Header> headers) {
  if (const std::string_view told = from_the_right(headers, forwarded_for, trusted_hops_); !told.empty()) {
    ++forwarded_whole_;
    if (trusted_hops_ > 1) balancer_ = from_the_right(headers, forwarded_for, 1);
    return told;
  }

  std::string_view leftmost;
  for (std::size_t number = trusted_hops_ - 1U; number > 0 && leftmost.empty(); --number)
    leftmost = from_the_right(headers, forwarded_for, number);

  // A gateway that does not trust its load balancer sends a short header too. Then no header is ever whole,
  // or the headers of some routes name the balancer as the client.
  const bool is_direct_client = !leftmost.empty() && forwarded_whole_ > 0 && leftmost != balancer_;
  ++(is_direct_client ? forwarded_direct_ : forwarded_short_);
  return leftmost;
}

ClientAddress::Client ClientAddress::client_of(const Address& address) {
  const bool is_v4 = address.is_v4();
  const std::uint8_t prefix = is_v4 ? prefixes_.v4 : prefixes_.v6;
  Client client{.address = write(address, address_text_), .counted_as = {}};
  if (prefix == (is_v4 ? ClientPrefixes::v4_max : ClientPrefixes::v6_max)) return client;
  const std::size_t written = write(Network::of(address, prefix).address(), network_text_).size();
  const auto end = fmt::format_to(network_text_.data() + written, "/{}", prefix);
  client.counted_as = {network_text_.data(), static_cast<std::size_t>(end - network_text_.data())};
  return client;
}

}  // namespace starling::check
