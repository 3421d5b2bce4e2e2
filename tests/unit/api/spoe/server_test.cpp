#include "spoe/server.hpp"

#include "../http/support.hpp"
#include "support.hpp"

using namespace starling;
using namespace starling::spoe;
using namespace starling::spoe::testing;
using namespace std::chrono_literals;
using http::testing::pump;
using http::testing::RawClient;

namespace {

struct Listening {
  explicit Listening(const ServerOptions& options = {}) : server(loop, agent, options) {
    REQUIRE(server.listen_unix({path.text()}).has_value());
  }

  /// True if the client has `frames_count` frames after all `bytes` are sent.
  bool exchange(RawClient& client, std::string_view bytes, std::size_t frames_count) {
    return pump(loop, [&] {
      bytes.remove_prefix(client.send_some(bytes));
      client.receive_some();
      return bytes.empty() && frames_in(client.received()).size() == frames_count;
    });
  }
  bool ends(RawClient& client) {
    return pump(loop, [&] {
      client.receive_some();
      return client.ended();
    });
  }
  std::uint64_t count_of(Fault fault) const {
    return server.status().errors[static_cast<std::size_t>(fault)].second;
  }

  Loop loop;
  http::testing::SocketPath path;
  NotingService service;
  Agent agent{service};
  Server server;
};

std::string many_requests(int count) {
  std::string all;
  while (count-- > 0) all += notify();
  return all;
}

}  // namespace

TEST_SUITE("spoe.server") {
  TEST_CASE("frames are answered however they are cut, and a burst takes several turns") {
    Listening node;
    RawClient client(node.path.text());
    for (const char byte : hello() + notify()) {
      client.send_some({&byte, 1});
      uv_run(node.loop.get(), UV_RUN_NOWAIT);
    }
    REQUIRE(node.exchange(client, "", 2));
    client.send_some(many_requests(1000));
    uv_run(node.loop.get(), UV_RUN_NOWAIT);
    CHECK(node.server.status().requests <= 1 + 64);
    CHECK(node.exchange(client, "", 1002));
  }

  TEST_CASE("a client that does not read is not read, and is closed in the end") {
    Listening node({.frame_timeout = 500ms});
    RawClient client(node.path.text());
    const std::string input = hello() + many_requests(20'000);
    std::string_view rest = input;
    CHECK(pump(node.loop, [&] {
      rest.remove_prefix(client.send_some(rest));
      return node.count_of(Fault::output_stalled) == 1;
    }));
    CHECK(node.server.status().requests < 20'000);
  }

  TEST_CASE("a missing hello and half a frame time out; an idle connection gets a goodbye") {
    Listening node({.idle_timeout = 2s, .frame_timeout = 200ms});
    RawClient mute(node.path.text()), halting(node.path.text()), idle(node.path.text());
    halting.send_some(hello() + notify().substr(0, 9));
    idle.send_some(hello());
    CHECK((node.ends(mute) && node.ends(halting) && node.ends(idle)));
    CHECK(node.count_of(Fault::frame_timeout) == 2);
    CHECK(frames_in(idle.received()).back().items["status-code"] == "0");
  }

  TEST_CASE("at the maximum, a connection without a hello makes room before the one that is silent longest") {
    Listening node({.connections_max = 2});
    RawClient first(node.path.text());
    REQUIRE(node.exchange(first, hello(), 1));
    RawClient mute(node.path.text()), second(node.path.text());
    CHECK((node.exchange(second, hello(), 1) && node.ends(mute) && node.exchange(first, notify(), 2)));
    RawClient third(node.path.text());
    CHECK((node.ends(second) && node.exchange(first, notify(), 3)));
    CHECK(node.server.status().connections_refused == 2);
  }

  TEST_CASE("a drain goes on answering, says goodbye, and ends although the client stays") {
    Listening node;
    RawClient client(node.path.text());
    REQUIRE(node.exchange(client, hello(), 1));
    node.server.drain(1h);
    CHECK_FALSE(node.server.drained());
    REQUIRE(node.exchange(client, notify(), 3));
    CHECK(frames_in(client.received())[1].items["verdict"] == "allowed");
    CHECK(frames_in(client.received())[2].head.type == FrameType::agent_disconnect);
    CHECK(pump(node.loop, [&] { return node.server.drained(); }));
  }
}
