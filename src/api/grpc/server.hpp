/// A gRPC server on one TCP port: accepts connections, limits their number and duration, and drains them.
/// connection.hpp and session.hpp handle the bytes of a connection; the methods handle the calls.
///
/// An HTTP/2 connection has many timeouts at once: for the messages of its calls, its output, its age, the
/// answer to a PING. Keeping these deadlines in order would cost something at every step. Instead, a sweep
/// checks all connections once a second (more often if a timeout is shorter). So timeouts are accurate to a
/// second, requests pay nothing for them, and 10,000 idle connections take a few ten-thousandths of the CPU
/// time.
///
/// A client that opens the maximum number of connections and sends nothing, or only half a request, must not
/// lock out others. So a new connection is accepted as long as an old one can be closed for it. Among a few
/// dozen connections this is one without a complete call so far, or else the one that has been silent for
/// longest without an open call.
///
/// A drain must not lose a call that is on its way. For open connections the two GOAWAYs of session.hpp
/// ensure this. But a load balancer that does not know of the drain yet may send a client here again. So for
/// `drain_accept_timeout` new connections are accepted and served as usual, and only then sent away too. If
/// they were sent away at once, they would return in a loop. Connections that wait in the kernel are accepted
/// before the listener closes, because closing it would reset them. If there are no connections, the drain
/// does not wait.
#pragma once

#include <uv.h>

#include <chrono>
#include <cstdint>
#include <expected>
#include <list>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/random.hpp"
#include "frontend/front_end_status.hpp"
#include "grpc/connection.hpp"
#include "grpc/counters.hpp"
#include "grpc/method.hpp"
#include "grpc/server_options.hpp"
#include "grpc/stream_method.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"
#include "io/stream_listener.hpp"

namespace starling::grpc {

class Server final : private ConnectionOwner, private StreamListener::Acceptor {
 public:
  /// `loop` must outlive the server.
  explicit Server(Loop& loop, const ServerOptions& options = {});
  /// Closes everything at once. The loop frees the memory of the handles.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Methods must outlive the server, and are added before it listens.
  void add(UnaryMethod& method);
  void add(StreamMethod& method);

  /// Listens on `endpoint` and returns the actual address and port (port 0 picks a free port; `::` also
  /// accepts IPv4). Error: a libuv error number, for uv_strerror; `listen` may be called again.
  std::expected<Endpoint, int> listen(const Endpoint& endpoint, StreamListener::Acceptor* through = nullptr);
  /// With `through`, new connections go there first, and come back by this (TLS).
  StreamListener::Acceptor& acceptor() { return *this; }
  const Endpoint& local_endpoint() const { return local_; }

  /// Serves a connection that was accepted elsewhere. `received`: the bytes that were already read from it.
  /// If a drain accepts no connections any more, it is closed with GOAWAY.
  void adopt(Handle<ClientStream> stream, std::string_view received);

  /// Sends all clients away (two GOAWAYs) and answers the calls that they have sent. New connections are
  /// accepted for `drain_accept_timeout` or `accept_max`, whichever is shorter, or not at all if there is no
  /// connection. When all connections are closed, the server no longer keeps the loop running.
  void drain(std::chrono::milliseconds accept_max = std::chrono::milliseconds::max());
  bool drained() const { return draining_ && !listening_ && counters().connections_open == 0; }

  const Counters& counters() const { return context_.session.counters; }
  /// Valid as long as the server.
  FrontEndStatus status() const;

 private:
  void on_wants_turn(Connection& connection) override;
  void on_closed(Connection& connection) override;
  void on_connection(Handle<ClientStream> stream) override;
  void on_accept_failed(int error) override;
  /// Closes the least useful connection for a new one. False if all that were checked are busy.
  bool make_room();
  void on_idle();
  void on_sweep();
  void send_away();
  void stop_listening();
  std::uint64_t draw_age_ms();

  Loop& loop_;
  ConnectionContext context_;
  Random random_;  ///< for jitter
  Endpoint local_;
  StreamListener listener_;
  Handle<uv_timer_t> sweep_;  ///< active while there are connections
  Handle<uv_idle_t> turns_;   ///< active while `wanting_turn_` has any: the loop then polls without waiting
  std::uint64_t sweep_interval_ms_;
  std::uint64_t listen_until_ms_ = 0;  ///< during a drain, in ms of uv_now
  bool draining_ = false;
  bool listening_ = false;
  std::list<Connection> connections_;
  std::list<Connection> wanting_turn_;  ///< those with more to read than `read_bytes_per_turn_max`
};

}  // namespace starling::grpc
