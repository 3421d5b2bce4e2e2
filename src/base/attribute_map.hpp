/// Parses the setting `--attributes`: which attributes of a request a check uses, in addition to those in its
/// query.
///
/// The setting is a comma-separated list. `principal=X-User|X-Api-Key` uses the first of the two headers that
/// has a value. `client_ip=@client_ip` uses a fact that the node determines itself; if key and fact have the
/// same name, `client_ip` is sufficient. There is no default, for two reasons. Entries that no rule expects
/// would break rules with `exact: true`. And a header is only as reliable as the gateway that sets or removes
/// it, which only the operator knows.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret_keys.hpp"

namespace starling {

inline constexpr std::size_t attributes_max = 16;
inline constexpr std::size_t attribute_sources_max = 8;  ///< of one attribute
inline constexpr std::size_t attribute_name_bytes_max = 64;
inline constexpr std::uint8_t trusted_hops_max = 32;

/// Facts that the node determines itself, without a header name in the setting. `bearer` is the token of
/// `Authorization: Bearer`, and a secret.
enum class RequestFact : std::uint8_t { client_ip, method, host, path, scheme, bearer };

inline constexpr std::array request_facts{RequestFact::client_ip, RequestFact::method, RequestFact::host,
                                          RequestFact::path,      RequestFact::scheme, RequestFact::bearer};

/// The name as written after the '@'.
std::string_view name(RequestFact fact);

/// How many leading bits of an address identify a client. Applies to addresses that the node determines
/// itself. A household or a rented machine has at least an IPv6 /64, and could send from 2^64 addresses.
struct ClientPrefixes {
  static constexpr std::uint8_t v4_max = 32;  ///< each address is a client
  static constexpr std::uint8_t v6_max = 128;
  std::uint8_t v4 = v4_max;
  std::uint8_t v6 = 64;

  friend bool operator==(const ClientPrefixes&, const ClientPrefixes&) = default;
};

struct AttributeSource {
  std::optional<RequestFact> fact;
  std::string header;  ///< its name; empty if the source is a fact
  bool is_secret = false;
  /// Its values are taken for API keys, which a client chooses. An address is none, even if it is hidden.
  bool is_credential = false;

  friend bool operator==(const AttributeSource&, const AttributeSource&) = default;
};

struct Attribute {
  std::string key;
  std::vector<AttributeSource> sources;  ///< the first one that has a value wins

  friend bool operator==(const Attribute&, const Attribute&) = default;
};

/// A source that many checks were searched for, and that none has had.
struct AbsentSource {
  std::string key;
  std::string source;           ///< as in the setting
  bool has_substitute = false;  ///< another source has given the key a value
};

class AttributeMap {
 public:
  AttributeMap() = default;

  /// Reads a list as above, or "none". Error: what was expected, and what was found.
  static std::expected<AttributeMap, std::string> parse(std::string_view text);

  std::span<const Attribute> attributes() const { return attributes_; }  ///< each key once
  bool empty() const { return attributes_.empty(); }
  bool asks(RequestFact fact) const;

  /// How many bits of the address in the fact `client_ip` identify a client.
  const ClientPrefixes& client_prefixes() const { return client_prefixes_; }
  void set_client_prefixes(const ClientPrefixes& prefixes) { client_prefixes_ = prefixes; }

  /// Makes all sources of secret keys secret, and tells `keys` which others have a secret source.
  /// `address_keys`: as in `--address-keys`.
  void share_secrets(SecretKeys& keys, std::span<const std::string> address_keys);
  bool shows_secrets() const { return shows_secrets_; }

  friend bool operator==(const AttributeMap&, const AttributeMap&) = default;

 private:
  std::vector<Attribute> attributes_;
  ClientPrefixes client_prefixes_;
  bool shows_secrets_ = false;
};

}  // namespace starling
