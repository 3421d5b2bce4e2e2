/// Finds the addresses of the host in a URL, for the command line. Blocks until the answer is there.
///
/// It reads /etc/hosts and resolv.conf itself, by c-ares. getaddrinfo would load libraries of the system at
/// run time, and a statically linked binary cannot do that on a system with another C library. So names that
/// only a plugin of the system knows (mDNS, LDAP) are not found, unless its DNS server answers for them too.
#pragma once

#include <sys/socket.h>

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

namespace starling::http {

/// `host` is a name or an address, which may have a zone ("fe80::1%eth0"). Returns at least one address, IPv4
/// first, or the reason why there is none: "Domain name not found".
std::expected<std::vector<sockaddr_storage>, std::string> find_host(const std::string& host,
                                                                    std::uint16_t port,
                                                                    std::chrono::milliseconds timeout);

}  // namespace starling::http
