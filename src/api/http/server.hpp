/// An HTTP/1.1 server on TCP ports and Unix domain sockets. It accepts, limits, times out and drains
/// connections. `connection.hpp` handles the bytes of one connection; the handler answers the requests.
///
/// Timeouts: one libuv timer per server. All connections that wait for the same event have the same timeout.
/// Each kind of wait has a list, and entries are appended, so every list is sorted by deadline. A connection
/// that starts another wait is spliced to another list, and the timer looks only at the heads of the lists.
///
/// Eviction: a client that fills `connections_max` with idle, half-sent or unread connections must not keep
/// out a probe, or a gateway with persistent connections. So a new connection replaces an existing one,
/// chosen in this order:
/// - the oldest one that has never sent anything;
/// - one that has been sending a request for longer than `slow_evictable_after`;
/// - one that is sending its first request (otherwise a burst of these would push out the gateways);
/// - the one that has been idle for the longest time since its last request;
/// - any other one that waits for its client.
///
/// A connection whose request is in the kernel but not yet read is not closed. When more than half of all
/// connections are new and in this state, further new connections are closed instead of established ones.
///
/// Drain: it must not lose a request that is in transit. The server cannot know whether an idle client has
/// just sent one. So during a drain every response has `Connection: close`, which makes an active client
/// reconnect elsewhere, and only a connection that stays silent for `drain_idle_timeout` is closed. New
/// connections are accepted for the same time and get one response each, because a load balancer that has not
/// yet noticed the drain may still send clients here. Connections in the kernel's queue are accepted before
/// the listeners close; closing a listener would reset them. Without open connections the drain ends at once.
#pragma once

#include <uv.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <expected>
#include <list>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "frontend/front_end_status.hpp"
#include "http/connection.hpp"
#include "http/counters.hpp"
#include "http/handler.hpp"
#include "http/http2_handover.hpp"
#include "http/server_options.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"
#include "io/stream_listener.hpp"
#include "io/unix_address.hpp"

namespace starling::http {

class Server final : private ConnectionOwner, private StreamListener::Acceptor {
 public:
  /// `loop` and `handler` must outlive the server.
  Server(Loop& loop, Handler& handler, const ServerOptions& options = {});
  /// Closes everything immediately. The loop frees the memory of the handles later.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Adds a listener on `endpoint` and returns the actual address (port 0 picks a free port; `::` accepts
  /// IPv4 too). Error: a libuv error number, for uv_strerror; `listen` can be called again.
  std::expected<Endpoint, int> listen(const Endpoint& endpoint, StreamListener::Acceptor* through = nullptr);
  /// With `through`, new connections go there first, and come back by this (TLS).
  StreamListener::Acceptor& acceptor() { return *this; }
  /// Adds a listener on a Unix domain socket. All listeners share the limits and the counters. Error: one
  /// line that names the path and says what to do.
  std::expected<void, std::string> listen_unix(const UnixAddress& address);
  /// Passes connections that begin with the HTTP/2 preface to `taker`, which must outlive the server. The
  /// counters show them as accepted, but no longer as open. Without a taker they are refused with 505.
  void hand_http2_to(Http2Handover& taker) { context_.http2 = &taker; }
  const Endpoint& local_endpoint() const { return local_; }  ///< of the latest TCP listener

  /// Shuts the server down without losing requests (see above). Requests are still answered, with
  /// `Connection: close`. Silent connections are closed, and the listeners too, after `drain_idle_timeout` or
  /// `idle_max`, whichever is shorter; immediately if no connection is open. When the last connection is
  /// closed, the server no longer keeps the loop running.
  void drain(std::chrono::milliseconds idle_max = std::chrono::milliseconds::max());
  bool drained() const {
    return context_.draining && listeners_.empty() && context_.counters.connections_open == 0;
  }

  const Counters& counters() const { return context_.counters; }
  FrontEndStatus status() const;

 private:
  void on_wait(Connection& connection, Wait wait, bool renewed) override;
  void on_closed(Connection& connection) override;
  void on_connection(Handle<ClientStream> stream) override;
  void on_accept_failed(int error) override;
  /// Closes one connection to make place for a new one, in the order given at the top. False: none can be
  /// closed.
  bool make_room();
  /// Strangers: connections that have not yet sent a complete request.
  enum class Among : std::uint8_t { all, strangers };
  /// Closes the connection that has waited longest for `wait`, if it has waited since `since_ms_max` or
  /// earlier.
  bool close_one(Wait wait, std::uint64_t since_ms_max, Among among = Among::all);
  void on_idle();
  void on_timer();
  void arm(std::uint64_t deadline_ms);
  std::uint64_t timeout_ms(Wait wait) const;
  void stop_listening();
  std::list<Connection>& waiting(Wait wait) { return waiting_[static_cast<std::size_t>(wait)]; }

  Loop& loop_;
  ConnectionContext context_;
  Endpoint local_;
  std::list<StreamListener> listeners_;
  std::vector<std::string> listening_;  ///< the addresses of `listeners_` as text
  Handle<uv_timer_t> timer_;
  Handle<uv_idle_t> turns_;         ///< active while requests are left to serve: the loop then does not block
  std::uint64_t timer_due_ms_ = 0;  ///< 0: not armed
  std::uint64_t listen_until_ms_ = 0;  ///< end of accepting during a drain
  std::array<std::list<Connection>, waits_count> waiting_;
};

}  // namespace starling::http
