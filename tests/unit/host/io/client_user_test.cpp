#include "io/client_user.hpp"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <utility>

#include "io/client_stream.hpp"
#include "io/loop.hpp"

namespace starling {
namespace {

/// A connection of this process to itself.
struct OwnConnection {
  OwnConnection() {
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t bytes = sizeof address;
    REQUIRE(bind(listener, generic, bytes) == 0);
    REQUIRE(listen(listener, 1) == 0);
    REQUIRE(getsockname(listener, generic, &bytes) == 0);
    REQUIRE(connect(client, generic, bytes) == 0);
    listens_at = {.address = Address::v4(127, 0, 0, 1), .port = ntohs(address.sin_port)};

    auto stream = std::make_unique<ClientStream>();
    REQUIRE(uv_tcp_init(loop.get(), &stream->tcp) == 0);
    accepted = adopt_stream(std::move(stream), nullptr);
    REQUIRE(uv_tcp_open(&accepted->tcp, accept(listener, nullptr, nullptr)) == 0);
  }
  OwnConnection(const OwnConnection&) = delete;
  OwnConnection& operator=(const OwnConnection&) = delete;
  ~OwnConnection() {
    close(listener);
    if (client >= 0) close(client);
  }

  Loop loop;
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  int client = socket(AF_INET, SOCK_STREAM, 0);
  Endpoint listens_at;
  Handle<ClientStream> accepted;
};

/// qemu-user, which runs the tests for arm64, does not pass this protocol to the kernel.
bool lacks_sock_diag() {
  const int kernel = socket(AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG);
  if (kernel < 0) return errno == EPROTONOSUPPORT;
  close(kernel);
  return false;
}

TEST_SUITE("io.client_user") {
  TEST_CASE("the kernel names the user of an open connection, also if its client has finished sending") {
    const OwnConnection connection;
    if (lacks_sock_diag()) {
      CHECK(why_users_are_untold(connection.listens_at) == "Protocol not supported");
      CHECK(user_of(*connection.accepted) == ClientUser::untold);
      return;
    }
    CHECK(why_users_are_untold(connection.listens_at).empty());
    CHECK(user_of(*connection.accepted) == ClientUser::own_or_root);
    REQUIRE(shutdown(connection.client, SHUT_WR) == 0);
    CHECK(user_of(*connection.accepted) == ClientUser::own_or_root);
  }

  TEST_CASE("a client that has closed its socket is not taken for root") {
    OwnConnection connection;
    REQUIRE(close(std::exchange(connection.client, -1)) == 0);
    CHECK(user_of(*connection.accepted) == ClientUser::untold);
  }
}

}  // namespace
}  // namespace starling
