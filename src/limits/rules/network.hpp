/// An IP network, such as "10.0.0.0/8" or "2001:db8::/32": all addresses that begin with the same bits.
///
/// A single address is a network that contains only itself, so one comparison serves both. IPv4 addresses are
/// stored as IPv4-mapped IPv6 (`base/endpoint.hpp`), and 10.0.0.0/8 as ::ffff:10.0.0.0/104, so an address is
/// the same however it is written. A shorter IPv6 prefix, such as ::/0, nevertheless contains no IPv4
/// address.
#pragma once

#include <absl/numeric/int128.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/endpoint.hpp"

namespace starling {

class Network {
 public:
  static constexpr std::uint8_t bits_max = 128;
  static constexpr std::uint8_t v4_bits_max = 32;
  /// The longest text of an address and a prefix length.
  static constexpr std::size_t text_bytes_max = 49;

  /// The network of that prefix length around `address`. `prefix` is the usual number: 0 to 32 for IPv4, 0 to
  /// 128 for IPv6; a larger one counts as the maximum.
  static Network of(const Address& address, std::uint8_t prefix);
  /// Reads an address, a '/' and its prefix length in decimal digits. Bits of the address beyond the prefix
  /// are ignored.
  static std::optional<Network> parse(std::string_view text);
  /// The same, but also reads a single address, as the network that contains only itself. Any other text
  /// costs a few comparisons.
  static std::optional<Network> parse_value(std::string_view text);
  /// Reads a prefix length from 0 to 128 in decimal digits.
  static std::optional<std::uint8_t> parse_prefix(std::string_view digits);

  /// The prefix length, out of 128 bits. For IPv4 this is the usual number plus 96.
  std::uint8_t bits() const { return bits_; }
  /// The same as it is written: 0 to 32 for IPv4.
  int prefix() const { return is_v4() ? bits_ - v4_mapped_bits : bits_; }
  bool is_v4() const { return bits_ >= v4_mapped_bits && high_ == 0 && low_ >> 32 == 0xFFFF; }
  Address address() const;  ///< the first address
  /// The first address as a number.
  absl::uint128 number() const { return absl::MakeUint128(high_, low_); }
  std::string to_string() const;

  /// The network with a prefix of `bits` around this one. Nothing if this network is already larger, or if it
  /// is an IPv4 network and the result would not be one.
  std::optional<Network> widened(std::uint8_t bits) const {
    if (bits > bits_ || (bits < v4_mapped_bits && is_v4())) return std::nullopt;
    return Network(high_, low_, bits);
  }
  /// The same for a prefix length as it is written.
  std::optional<Network> with_prefix(std::uint8_t prefix) const {
    return widened(is_v4() ? static_cast<std::uint8_t>(v4_mapped_bits + prefix) : prefix);
  }
  bool contains(const Network& other) const { return other.widened(bits_) == *this; }

  friend bool operator==(const Network&, const Network&) = default;
  template <class H>
  friend H AbslHashValue(H state, const Network& network) {
    return H::combine(std::move(state), network.high_, network.low_, network.bits_);
  }

 private:
  static constexpr std::uint8_t half_bits = 64;
  static constexpr std::uint8_t v4_mapped_bits = 96;

  Network(std::uint64_t high, std::uint64_t low, std::uint8_t bits)
      : high_(bits < half_bits ? high & leading(bits) : high),
        low_(bits < half_bits ? 0 : low & leading(bits - half_bits)),
        bits_(bits) {}

  /// A mask of the first `count` of 64 bits.
  static constexpr std::uint64_t leading(int count) {
    return count == 0 ? 0 : ~std::uint64_t{0} << (half_bits - count);
  }

  std::uint64_t high_;
  std::uint64_t low_;
  std::uint8_t bits_;
};

}  // namespace starling
