/// Why a DNS lookup did not list all addresses of the neighborhood.
#pragma once

#include <cstdint>

namespace starling {

enum class DnsFault : std::uint8_t {
  not_found,     ///< NXDOMAIN: there is no such name (yet)
  no_addresses,  ///< the name exists but has no address
  timed_out,
  refused,     ///< the server cannot be reached, refuses the query, or fails
  one_family,  ///< a lookup for one IP version failed, the other one found addresses
  other,       ///< a malformed answer, unusable addresses, or too many of them
};

}  // namespace starling
