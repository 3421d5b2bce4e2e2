/// Finds out which addresses of the neighborhood belong to this machine: those that a socket can be bound to.
///
/// A node that listens on all addresses learns this from its own heartbeats, which come back to it. A node
/// with --bind may not receive them, for example if /etc/hosts maps the name of the machine to 127.0.1.1.
/// getifaddrs would work too, but it needs netlink sockets, which the systemd unit forbids.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/endpoint.hpp"

namespace starling {

/// Maximum number of addresses that are checked. Each costs three system calls on the event loop.
inline constexpr std::size_t own_addresses_looked_at_max = 256;

/// `listening`: the heartbeat endpoint of this node. The result is empty if that is a loopback address,
/// because then several nodes on this machine may form the cluster. It contains no addresses of a family for
/// which the kernel allows binding to any address (net.ipv4.ip_nonlocal_bind).
std::vector<Endpoint> own_addresses(std::span<const Endpoint> listed, const Endpoint& listening);

}  // namespace starling
