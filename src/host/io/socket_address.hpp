/// Converts endpoints to the socket addresses of the kernel, and back.
#pragma once

#include <sys/socket.h>

#include "base/endpoint.hpp"

namespace starling {

/// How `socket_address` writes an IPv4 endpoint: as IPv4, or as IPv4-mapped IPv6 (`v6_only`), the only form
/// that a dual-stack socket accepts.
enum class SocketFamily : std::uint8_t { by_address, v6_only };

sockaddr_storage socket_address(const Endpoint& endpoint, SocketFamily family = SocketFamily::by_address);

/// IPv4 becomes IPv4-mapped IPv6. For an unknown family, returns the unspecified address with port 0.
Endpoint endpoint_of(const sockaddr* address);

}  // namespace starling
