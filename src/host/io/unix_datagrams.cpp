#include "io/unix_datagrams.hpp"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <utility>

namespace starling {

UnixDatagrams::~UnixDatagrams() {
  if (socket_.fd < 0) return;
  remove_unix_path(socket_);
  poll_.reset();
  close(socket_.fd);  // the loop has stopped to poll it
}

std::expected<void, std::string> UnixDatagrams::open(const UnixAddress& address) {
  auto opened = open_unix_socket(address, 0, UnixSocketKind::datagram);
  if (!opened) return std::unexpected(opened.error());
  socket_ = std::move(*opened);
  auto initialised = std::make_unique<uv_poll_t>();
  if (const int error = uv_poll_init(loop_.get(), initialised.get(), socket_.fd); error != 0)
    return std::unexpected(fmt::format("{}: {}", address.path, uv_strerror(error)));
  poll_ = adopt(std::move(initialised), this);
  uv_poll_start(poll_.get(), UV_READABLE, [](uv_poll_t* handle, int, int) {
    if (auto* self = static_cast<UnixDatagrams*>(handle->data)) self->receive();
  });
  return {};
}

void UnixDatagrams::receive() {
  for (int i = 0; i < datagrams_per_turn_max; ++i) {
    const ssize_t bytes = recv(socket_.fd, buffer_.data(), buffer_.size(), MSG_DONTWAIT);
    if (bytes < 0) return;
    receiver_.on_datagram(std::span(buffer_).first(static_cast<std::size_t>(bytes)));
  }
}

}  // namespace starling
