#include "discovery/own_addresses.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

#include "io/socket_address.hpp"

namespace starling {
namespace {

/// Binds to a port that the kernel chooses, so that no port of another process is blocked. Sends nothing.
bool can_bind(const Address& address) {
  const sockaddr_storage where = socket_address(Endpoint{.address = address, .port = 0});
  const int descriptor = socket(where.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const bool is_bound = bind(descriptor, reinterpret_cast<const sockaddr*>(&where), sizeof where) == 0;
  close(descriptor);
  return is_bound;
}

/// `nobodys`: an address for documentation (RFC 5737, RFC 3849), which no machine has.
bool binds_anything(const char* nobodys) {
  return can_bind(*Address::parse(nobodys));
}

}  // namespace

std::vector<Endpoint> own_addresses(std::span<const Endpoint> listed, const Endpoint& listening) {
  std::vector<Endpoint> own;
  if (listening.address.is_loopback()) return own;
  const bool asks_v4 = !binds_anything("192.0.2.1");
  const bool asks_v6 = !binds_anything("2001:db8::1");
  for (const Endpoint& endpoint : listed.first(std::min(listed.size(), own_addresses_looked_at_max))) {
    const bool is_asked = endpoint.address.is_v4() ? asks_v4 : asks_v6;
    if (is_asked && endpoint.port == listening.port && can_bind(endpoint.address)) own.push_back(endpoint);
  }
  return own;
}

}  // namespace starling
