/// Asks the kernel which user has opened a TCP connection from this machine, as `ss -e` does (sock_diag(7)).
///
/// A loopback address says only that a client is local. Any user can connect from there, and so can a proxy
/// for its remote clients.
#pragma once

#include <cstdint>
#include <string>

#include "base/endpoint.hpp"

namespace starling {

struct ClientStream;

enum class ClientUser : std::uint8_t {
  remote,  ///< the client is on another machine, or in another network namespace
  untold,  ///< it is local, but the kernel does not name its user
  other,
  own_or_root,  ///< the user of this process, or root
};

/// Costs several system calls.
ClientUser user_of(const ClientStream& stream);

/// Why the kernel names no users to this process; empty if it does. `listener` is a TCP port of this process.
std::string why_users_are_untold(const Endpoint& listener);

}  // namespace starling
