/// Finds the address of the client if there are proxies between the client and the node.
///
/// Each proxy adds the address that is connected to it at the right end of X-Forwarded-For. So the last N
/// values are from the N proxies of the operator, and the Nth value from the right is the address that the
/// outermost proxy saw. Everything further left came from the client, who can send any number of values, and
/// is never used. Several header lines are one list (RFC 9110, section 5.3), and empty elements do not count
/// (5.6.1).
///
/// If there are fewer values than proxies, the client has connected to an inner proxy, such as the gateway
/// behind a load balancer, and the leftmost value is its address. That trusts nothing new: where an inner
/// proxy keeps a client's own values, the client can as well send enough of them to fill the list.
///
/// Without the header, or if the chosen value is not an address ("unknown"), the client is the address that
/// is connected to the node.
///
/// With 0 proxies the header is ignored, and the address that is connected is the client. If there is a proxy
/// nevertheless, all its clients share one counter. So requests that have the header are counted.
#pragma once

#include <arpa/inet.h>

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/attribute_map.hpp"
#include "base/endpoint.hpp"
#include "http/handler.hpp"
#include "rules/network.hpp"

namespace starling::check {

/// An address as proxies write it: "10.0.0.1", "10.0.0.1:80", "fd00::1", "[fd00::1]" or "[fd00::1]:80".
std::optional<Address> parse_forwarded_address(std::string_view text);

class ClientAddress {
 public:
  /// Valid until the next call.
  struct Client {
    std::string_view address;     ///< in canonical form, so that a caller has only one
    std::string_view counted_as;  ///< the network, such as 2001:db8:1:2::/64; empty: the address itself
  };

  /// `trusted_hops`: the number N of proxies; with 0, X-Forwarded-For is ignored.
  explicit ClientAddress(std::uint8_t trusted_hops, ClientPrefixes prefixes = {})
      : trusted_hops_(trusted_hops), prefixes_(prefixes) {}

  /// Both members are empty if no address is known, as on a Unix socket.
  Client of(const http::RequestView& request);
  Client client_of(const Address& address);

  /// Requests since the start that had X-Forwarded-For while no proxy is trusted.
  std::uint64_t forwarded_ignored() const { return forwarded_ignored_; }
  /// Requests since the start whose header had too few values, unless they came from a direct client.
  std::uint64_t forwarded_short() const { return forwarded_short_; }
  /// Those from a direct client. A load balancer that the gateway does not trust looks the same.
  std::uint64_t forwarded_direct() const { return forwarded_direct_; }
  /// Requests since the start whose header had a value for each proxy.
  std::uint64_t forwarded_whole() const { return forwarded_whole_; }

 private:
  /// The value of X-Forwarded-For that names the client; empty if the header has none.
  std::string_view forwarded_client(std::span<const http::Header> headers);

  std::uint8_t trusted_hops_;
  ClientPrefixes prefixes_;
  std::uint64_t forwarded_ignored_ = 0;
  std::uint64_t forwarded_short_ = 0;
  std::uint64_t forwarded_direct_ = 0;
  std::uint64_t forwarded_whole_ = 0;
  std::string balancer_;  ///< the last value of the latest whole header, if there are several proxies
  std::array<char, INET6_ADDRSTRLEN> address_text_{};
  std::array<char, Network::text_bytes_max> network_text_{};
};

}  // namespace starling::check
