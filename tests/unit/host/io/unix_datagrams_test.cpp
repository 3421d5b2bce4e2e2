#include "io/unix_datagrams.hpp"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "scratch_directory.hpp"

namespace starling {
namespace {

struct Received final : UnixDatagrams::Receiver {
  std::vector<std::string> texts;
  void on_datagram(std::span<const std::byte> bytes) override {
    texts.emplace_back(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  }
};

bool send_to(const std::string& path, std::string_view text) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const ssize_t sent = sendto(fd, text.data(), text.size(), MSG_DONTWAIT,
                              reinterpret_cast<const sockaddr*>(&address), sizeof address);
  close(fd);
  return sent == static_cast<ssize_t>(text.size());
}

TEST_SUITE("io.unix_datagrams") {
  TEST_CASE("datagrams arrive one by one, and the path goes with the socket") {
    const ScratchDirectory scratch;
    const std::string path = scratch / "report.sock";
    Loop loop;
    Received received;
    {
      UnixDatagrams socket(loop, received);
      REQUIRE(socket.open({.path = path}));
      CHECK(send_to(path, "one"));
      CHECK(send_to(path, ""));
      CHECK(send_to(path, "three"));
      while (received.texts.size() < 3) uv_run(loop.get(), UV_RUN_ONCE);
      CHECK(received.texts == std::vector<std::string>{"one", "", "three"});
      UnixDatagrams second(loop, received);
      const auto taken = second.open({.path = path});
      REQUIRE_FALSE(taken);
      CHECK(taken.error().find("another process is listening there") != std::string::npos);
    }
    CHECK_FALSE(std::filesystem::exists(path));
  }

  TEST_CASE("the socket that a killed process left behind is replaced") {
    const ScratchDirectory scratch;
    const std::string path = scratch / "report.sock";
    auto left = open_unix_socket({.path = path}, 0, UnixSocketKind::datagram);
    REQUIRE(left);
    close(left->fd);
    CHECK_FALSE(send_to(path, "lost"));
    Loop loop;
    Received received;
    UnixDatagrams socket(loop, received);
    CHECK(socket.open({.path = path}));
    CHECK(send_to(path, "x"));
  }
}

}  // namespace
}  // namespace starling
