#include "io/client_stream.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <utility>

#include "io/socket_address.hpp"

namespace starling {

Endpoint client_of(const ClientStream& stream) {
  sockaddr_storage client{};
  int client_bytes = sizeof client;
  if (stream.stream.type != UV_TCP) return {};
  if (uv_tcp_getpeername(&stream.tcp, reinterpret_cast<sockaddr*>(&client), &client_bytes) != 0) return {};
  return endpoint_of(reinterpret_cast<const sockaddr*>(&client));
}

bool has_unread_input(const ClientStream& stream) {
  uv_os_fd_t fd = -1;
  int unread_bytes = 0;
  return uv_fileno(reinterpret_cast<const uv_handle_t*>(&stream), &fd) == 0 &&
         ioctl(fd, FIONREAD, &unread_bytes) == 0 && unread_bytes > 0;
}

bool has_hung_up(const ClientStream& stream) {
  pollfd polled{.fd = socket_of(stream), .events = POLLRDHUP, .revents = 0};
  return poll(&polled, 1, 0) > 0;
}

bool is_reset(const ClientStream& stream) {
  pollfd polled{.fd = socket_of(stream), .events = 0, .revents = 0};
  return poll(&polled, 1, 0) > 0 && (polled.revents & POLLERR) != 0;
}

std::chrono::milliseconds time_since_input(const ClientStream& stream) {
  tcp_info info{};
  socklen_t bytes = sizeof info;
  if (getsockopt(socket_of(stream), IPPROTO_TCP, TCP_INFO, &info, &bytes) != 0) return {};
  return std::chrono::milliseconds(info.tcpi_last_data_recv);
}

int socket_of(const ClientStream& stream) {
  uv_os_fd_t socket = -1;
  (void)uv_fileno(reinterpret_cast<const uv_handle_t*>(&stream.stream), &socket);
  return socket;
}

void write_and_forget(uv_stream_t* stream, std::string bytes) {
  struct Write {
    uv_write_t request{};
    std::string bytes;
  };
  if (bytes.empty()) return;
  auto write = std::make_unique<Write>();
  write->bytes = std::move(bytes);
  const uv_buf_t buffer = uv_buf_init(write->bytes.data(), static_cast<unsigned>(write->bytes.size()));
  const auto on_written = [](uv_write_t* request, int) { delete reinterpret_cast<Write*>(request); };
  if (uv_write(&write->request, stream, &buffer, 1, on_written) == 0) static_cast<void>(write.release());
}

}  // namespace starling
