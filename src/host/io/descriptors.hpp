/// The limit on open file descriptors of this process, and how the front ends share it.
///
/// A server that runs out of descriptors cannot even refuse a connection: clients wait in the kernel's queue,
/// or libuv closes their connections and no metric counts it. So the soft limit is raised to the hard one,
/// and the connections of all front ends together stay below it. Connections beyond their maximum are refused
/// and counted.
#pragma once

#include <cstddef>
#include <cstdint>

namespace starling {

/// Raises the soft limit of this process to the hard one. Returns the soft limit that now applies, 0 if it
/// cannot be read.
std::uint64_t raise_descriptors_limit();

struct ConnectionBounds {
  std::size_t gateways = 0;  ///< default maximum for each front end that gateways use
  std::size_t admin = 0;     ///< maximum for the admin API

  bool operator==(const ConnectionBounds&) const = default;
};

/// Divides `descriptors`, less those that the node itself needs. At most 10,000 connections for each of the
/// `front_ends` that gateways use, and 500 for the admin API.
ConnectionBounds connection_bounds(std::uint64_t descriptors, std::size_t front_ends);

}  // namespace starling
