/// Opens a Unix domain socket that listens at a path, for connections or for datagrams. Replaces the stale
/// socket of a dead process, and removes the path at the end.
///
/// A process that is killed leaves its socket in the file system, and bind() refuses a path that exists. So
/// `open_unix_socket` first tries to connect to it. A socket that refuses the connection has no listener and
/// is replaced. A socket that accepts it stays, and opening fails. A file that is not a socket is never
/// changed.
///
/// The hard case: two nodes find the same stale socket, and the slower one must not remove the new socket of
/// the faster one. So the directory is locked (flock, which ends with the process and leaves no file) while
/// the path is checked, removed, bound and listened on. The second node then finds a socket that accepts
/// connections.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <expected>
#include <string>

#include "io/unix_address.hpp"

namespace starling {

enum class UnixSocketKind : std::uint8_t { stream, datagram };

struct UnixSocket {
  int fd = -1;  ///< listening, closed on exec; the caller closes it
  std::string path;
  dev_t device = 0;  ///< with `inode`: identifies the file, in case another one has replaced it at the end
  ino_t inode = 0;
};

/// `queue_max`: maximum number of connections that wait in the kernel. Blocks for at most two seconds while
/// another starting node holds the lock. Error: one line that names the path and says what to do. The only
/// existing file that it ever removes is a stale socket.
std::expected<UnixSocket, std::string> open_unix_socket(const UnixAddress& address, int queue_max,
                                                        UnixSocketKind kind = UnixSocketKind::stream);

/// Removes the path if it still belongs to this socket. Call it before the socket is closed: as long as the
/// socket listens, no other node takes over the path.
void remove_unix_path(const UnixSocket& socket);

}  // namespace starling
