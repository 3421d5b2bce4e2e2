#include "io/unix_socket.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <string_view>
#include <thread>
#include <utility>

#include "base/shown_text.hpp"

namespace starling {
namespace {

constexpr std::chrono::milliseconds lock_poll{5};
constexpr int lock_polls_max = 400;  // two seconds; the lock is held for a few system calls

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

std::unexpected<std::string> refuse_path(std::string_view path, std::string_view why) {
  return std::unexpected(fmt::format("{}: {}", shown(path), why));
}

std::unexpected<std::string> refuse_path(std::string_view path, std::string_view what, int error) {
  return refuse_path(path, fmt::format("{}: {}", what, std::strerror(error)));
}

sockaddr_un address_of(std::string_view path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::copy(path.begin(), path.end(), address.sun_path);
  return address;
}

int new_socket(UnixSocketKind kind) {
  const int type = kind == UnixSocketKind::stream ? SOCK_STREAM : SOCK_DGRAM;
  return socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/// Locks until `directory` is closed.
std::expected<void, std::string> lock(const Descriptor& directory, const std::string& name) {
  for (int polls = 0; flock(directory.get(), LOCK_EX | LOCK_NB) != 0; ++polls) {
    if (errno != EWOULDBLOCK && errno != EINTR) return refuse_path(name, "cannot lock the directory", errno);
    if (polls == lock_polls_max)
      return refuse_path(
          name, "another process keeps the directory locked; use a separate directory for the socket");
    std::this_thread::sleep_for(lock_poll);
  }
  return {};
}

/// Linux gives the file the mode of the socket, less the umask. So the umask is 0 during bind(). A `chmod`
/// afterwards would be unsafe: it works by path, and another user who may write to the directory could have
/// put a link to a foreign file there. The umask applies to the whole process, but no other thread of a node
/// creates files.
int bind_with_mode(int fd, const sockaddr_un& name) {
  const mode_t before = umask(0);
  const int error = bind(fd, reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0 ? 0 : errno;
  umask(before);
  return error;
}

/// Removes a stale socket at `path`, if there is one. Error: why the path cannot be used.
std::expected<void, std::string> clear_path(const std::string& path, UnixSocketKind kind) {
  struct stat there {};
  if (lstat(path.c_str(), &there) != 0) {
    if (errno == ENOENT) return {};
    return refuse_path(path, "cannot check whether this path exists", errno);
  }
  if (!S_ISSOCK(there.st_mode))
    return refuse_path(path, "a file that is not a socket is there; remove it or choose another path");
  const Descriptor probe(new_socket(kind));
  if (probe.get() < 0) return refuse_path(path, "cannot create a socket", errno);
  const sockaddr_un address = address_of(path);
  const bool taken = connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  // The socket is non-blocking, so connect() returns at once. EAGAIN: there is a listener, and its queue is
  // full.
  if (taken || errno == EAGAIN || errno == EINPROGRESS)
    return refuse_path(path,
                       "another process is listening there; is another node running? choose another path");
  if (errno == EPROTOTYPE || errno == EACCES || errno == EPERM)
    return refuse_path(path, "a socket of another user or another kind is there; choose another path", errno);
  if (errno != ECONNREFUSED && errno != ENOENT)
    return refuse_path(path, "cannot check whether a process is listening there", errno);
  if (unlink(path.c_str()) != 0 && errno != ENOENT)
    return refuse_path(path, "cannot remove the old socket, on which no process listens", errno);
  return {};
}

}  // namespace

std::expected<UnixSocket, std::string> open_unix_socket(const UnixAddress& address, int queue_max,
                                                        UnixSocketKind kind) {
  const std::string& path = address.path;
  if (path.empty() || path.size() > unix_path_bytes_max)
    return refuse_path(path, fmt::format("expected a path of 1 to {} bytes, found {} bytes",
                                         unix_path_bytes_max, path.size()));
  const std::string parent = path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
  const Descriptor directory(open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.get() < 0 && errno == ENOENT)
    return refuse_path(path, fmt::format("there is no directory {}; create it first", shown(parent)));
  if (directory.get() < 0)
    return refuse_path(path, fmt::format("cannot open the directory {}", shown(parent)), errno);
  if (auto locked = lock(directory, parent); !locked) return std::unexpected(locked.error());
  if (auto cleared = clear_path(path, kind); !cleared) return std::unexpected(cleared.error());

  Descriptor made(new_socket(kind));
  if (made.get() < 0) return refuse_path(path, "cannot create a socket", errno);
  if (fchmod(made.get(), address.mode) != 0)
    return refuse_path(path, "cannot set the permissions of the socket", errno);
  const sockaddr_un name = address_of(path);
  if (const int error = bind_with_mode(made.get(), name); error != 0) {
    errno = error;
    return refuse_path(path, "cannot create the socket; check that this user may write to the directory",
                       errno);
  }
  UnixSocket socket{.path = path};
  struct stat own {};
  // An error from here on can leave a socket without a listener at the path. The next node that starts
  // removes it.
  if (lstat(path.c_str(), &own) != 0)
    return refuse_path(path, "the socket disappeared right after it was created", errno);
  if (!S_ISSOCK(own.st_mode))
    return refuse_path(
        path,
        "another process replaced the new socket with another file; choose a directory in which only "
        "this user can write");
  socket.device = own.st_dev;
  socket.inode = own.st_ino;
  if (kind == UnixSocketKind::stream && listen(made.get(), queue_max) != 0) {
    const int error = errno;
    remove_unix_path(socket);
    return refuse_path(path, "cannot listen", error);
  }
  socket.fd = made.release();
  return socket;
}

void remove_unix_path(const UnixSocket& socket) {
  struct stat there {};
  if (socket.path.empty() || lstat(socket.path.c_str(), &there) != 0) return;
  if (there.st_dev == socket.device && there.st_ino == socket.inode) unlink(socket.path.c_str());
}

}  // namespace starling
