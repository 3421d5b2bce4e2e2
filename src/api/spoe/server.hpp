/// The SPOE front end on TCP ports and Unix domain sockets. It accepts, limits, times out and drains
/// connections; `session.hpp` has the protocol.
///
/// HAProxy cannot be told that a connection will end: a request that crosses the goodbye gets an error. So
/// idle connections have a timeout far above HAProxy's own, and a drain goes on answering for a while, in
/// which health checks fail. At the maximum, a new connection replaces the oldest one without a hello, or
/// else the one that has been silent longest.
#pragma once

#include <uv.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "frontend/front_end_status.hpp"
#include "io/loop.hpp"
#include "io/stream_listener.hpp"
#include "io/ticker.hpp"
#include "io/unix_address.hpp"
#include "spoe/session.hpp"

namespace starling::spoe {

struct ServerOptions {
  std::size_t connections_max = 10'000;
  /// If set, it replaces `connections_max`: the maximum at this moment, beside other servers.
  std::function<std::size_t()> shared_max;
  int accept_queue_max = 4096;           ///< HAProxy opens a connection for each request of a burst
  std::size_t frames_per_turn_max = 64;  ///< of one connection, before the others are served
  /// Of one turn. A connection is not read until they are sent, so 10,000 hold about 64 MiB at most.
  std::size_t output_bytes_max = std::size_t{6} * 1024;
  std::chrono::milliseconds idle_timeout{600'000};
  /// For the hello, for the rest of a frame, and for HAProxy to read an answer.
  std::chrono::milliseconds frame_timeout{10'000};
  /// For HAProxy to close after the goodbye. Closing first could destroy answers that it has not read.
  std::chrono::milliseconds linger_timeout{500};
  std::chrono::milliseconds drain_time{1'000};
  std::chrono::milliseconds sweep_interval{100};  ///< the precision of these times
};

class Server final : private StreamListener::Acceptor {
 public:
  /// `loop` and `agent` must outlive the server.
  Server(Loop& loop, Agent& agent, const ServerOptions& options = {});
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// As those of `http::Server`.
  std::expected<Endpoint, int> listen(const Endpoint& endpoint, StreamListener::Acceptor* through = nullptr);
  std::expected<void, std::string> listen_unix(const UnixAddress& address);
  StreamListener::Acceptor& acceptor() { return *this; }

  /// Ends all connections after `drain_time` or `time_max`, whichever is shorter; at once if there is none.
  void drain(std::chrono::milliseconds time_max);
  bool drained() const { return drain_end_ms_ && listeners_.empty() && open_count() == 0; }

  std::size_t open_count() const;
  FrontEndStatus status() const;

 private:
  class Connection;

  void on_connection(Handle<ClientStream> stream) override;
  void on_accept_failed(int /*error*/) override { tally_.add(Fault::accept_failed); }
  void serve_again();
  void sweep();
  void stop_listening();
  std::uint64_t now_ms() const { return uv_now(loop_.get()); }

  Loop& loop_;
  Agent& agent_;
  ServerOptions options_;
  Tally tally_;
  FrontEndStatus status_{.name = "spoe"};
  std::vector<char> read_buffer_;
  std::list<StreamListener> listeners_;
  // Each in the order of the last frame.
  std::list<Connection> strangers_;  ///< before the hello and after the goodbye
  std::list<Connection> greeted_;
  std::list<Connection> unfinished_;  ///< with input that waits for the next turn of the loop
  Handle<uv_idle_t> turns_;
  Ticker sweeper_;
  std::optional<std::uint64_t> drain_end_ms_;
};

}  // namespace starling::spoe
