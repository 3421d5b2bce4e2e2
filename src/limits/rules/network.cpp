#include "rules/network.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace starling {
namespace {

bool may_begin_address(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F') || c == ':';
}

std::uint64_t read_half(const std::uint8_t* bytes) {
  std::uint64_t half = 0;
  for (int i = 0; i < 8; ++i) half = half << 8 | bytes[i];
  return half;
}

}  // namespace

Network Network::of(const Address& address, std::uint8_t prefix) {
  const int bits = address.is_v4() ? v4_mapped_bits + prefix : prefix;
  return {read_half(address.bytes.data()), read_half(address.bytes.data() + 8),
          static_cast<std::uint8_t>(std::min<int>(bits, bits_max))};
}

std::optional<Network> Network::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos || text.size() > text_bytes_max || !may_begin_address(text.front()))
    return std::nullopt;
  const auto prefix = parse_prefix(text.substr(slash + 1));
  if (!prefix) return std::nullopt;
  const std::string_view first = text.substr(0, slash);
  const auto address = Address::parse(first);
  if (!address) return std::nullopt;
  // "::ffff:10.0.0.0/104" is IPv4 that is written as IPv6.
  const bool written_as_v6 = first.contains(':');
  if (!written_as_v6 && *prefix > v4_bits_max) return std::nullopt;
  if (!written_as_v6) return of(*address, *prefix);
  return Network(read_half(address->bytes.data()), read_half(address->bytes.data() + 8), *prefix);
}

std::optional<Network> Network::parse_value(std::string_view text) {
  if (text.empty() || text.size() > text_bytes_max || !may_begin_address(text.front())) return std::nullopt;
  if (const auto address = Address::parse(text)) return of(*address, bits_max);
  return parse(text);
}

std::optional<std::uint8_t> Network::parse_prefix(std::string_view digits) {
  std::uint8_t prefix = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), prefix);
  if (error != std::errc{} || end != digits.data() + digits.size() || prefix > bits_max) return std::nullopt;
  return prefix;
}

Address Network::address() const {
  Address address;
  for (std::size_t i = 0; i < 8; ++i) {
    address.bytes[i] = static_cast<std::uint8_t>(high_ >> (56 - 8 * i));
    address.bytes[8 + i] = static_cast<std::uint8_t>(low_ >> (56 - 8 * i));
  }
  return address;
}

std::string Network::to_string() const {
  return fmt::format("{}/{}", address().to_string(), prefix());
}

}  // namespace starling
