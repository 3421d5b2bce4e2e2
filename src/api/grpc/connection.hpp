/// One client connection of the gRPC server: moves bytes between a socket and a `Session`, which handles
/// HTTP/2, and applies all timeouts.
///
/// The answers to everything that one read has brought leave in one write. While the client does not read
/// them, the connection reads nothing more from it.
///
/// The hard case is closing. If the server closed the socket while the client is still sending, the kernel
/// would send a reset, and a reset can destroy the last answers and the GOAWAY before the client has read
/// them. So the connection shuts down its sending side and discards input until the client closes too, within
/// `linger_bytes_max` and `linger_timeout`.
#pragma once

#include <uv.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "grpc/session.hpp"
#include "io/client_stream.hpp"
#include "io/handle.hpp"
#include "io/stream_connection.hpp"

namespace starling::grpc {

/// What the connections of a server share.
struct ConnectionContext {
  SessionContext session;
  std::vector<char> read_buffer;
};

class Connection;

class ConnectionOwner {
 public:
  /// The owner must call `Connection::on_turn` after it has served the other connections.
  virtual void on_wants_turn(Connection& connection) = 0;
  /// The connection has ended. The owner must destroy it.
  virtual void on_closed(Connection& connection) = 0;

 protected:
  ~ConnectionOwner() = default;
};

class Connection final : private Session::Owner, private StreamConnection<Connection, std::string> {
 public:
  /// `now_ms`: of uv_now. `age_max_ms`: maximum age; 0: no maximum.
  Connection(ConnectionContext& context, ConnectionOwner& owner, std::uint64_t now_ms,
             std::uint64_t age_max_ms);

  // Each of these may end with `ConnectionOwner::on_closed`, which destroys the connection.
  /// `received`: bytes that were already read from the stream.
  void start(Handle<ClientStream> stream, std::string_view received);
  void on_turn();
  /// Checks all timeouts. They are as accurate as the interval between these calls.
  void on_sweep();
  /// Asks the client to use another connection (GOAWAY), and still answers the calls that it has sent.
  void go_away();

  /// What the client loses if this connection is closed for a new one. The connection with the smallest loss
  /// is closed first; among equal ones, that whose state has lasted longest.
  enum class Loss : std::uint8_t {
    unused,  ///< it has never sent a complete call
    /// Its first call, which is incomplete. It comes before `nothing`, so that many such connections cannot
    /// displace clients that are idle for a moment.
    first_call,
    nothing,  ///< no call is open, and no input is unread
    slow,     ///< a call or an answer that the client has delayed for longer than `slow_evictable_after`
    stream,   ///< an open stream, such as a watch of the health service
    work,     ///< calls or unread input; the connection must not be closed
  };
  struct Eviction {
    Loss loss = Loss::work;
    std::uint64_t since_ms = 0;
    auto operator<=>(const Eviction&) const = default;
  };
  Eviction eviction() const;

  /// Data of the owner, not used by the connection.
  struct Place {
    std::list<Connection>::iterator self;
    bool wants_turn = false;
  };
  Place place;

 private:
  void on_news() override;
  friend StreamConnection;
  void on_read(ssize_t count, std::string_view fresh);
  void on_stream_failed() { lose(ErrorReason::connection_lost); }
  void receive(std::string_view bytes);
  void on_written(int status, std::string&& buffer);
  void flush();
  void begin_linger();
  void lose(ErrorReason reason);
  void check_times();
  void settle();
  void update_reading();

  const ServerOptions& options() const { return context_.session.options; }
  Counters& counters() { return context_.session.counters; }
  std::size_t queued_bytes() const { return output_.size() + in_flight_bytes_; }
  std::uint64_t now_ms() const { return uv_now(stream()->loop); }

  ConnectionContext& context_;
  ConnectionOwner& owner_;
  Session session_;
  std::string output_;  ///< not passed to a write yet
  std::size_t in_flight_bytes_ = 0;
  std::size_t unsent_bytes_seen_ = 0;  ///< at the last sweep
  std::size_t lingered_bytes_ = 0;
  std::uint64_t began_ms_;
  std::uint64_t aged_ms_;          ///< when it reaches the maximum age; 0: never
  std::uint64_t heard_ms_;         ///< when the last frame arrived
  std::uint64_t pinged_ms_ = 0;    ///< when the unanswered PING was sent; 0: there is none
  std::uint64_t progress_ms_ = 0;  ///< last progress in sending
  std::uint64_t leaving_ms_ = 0;   ///< start of the current step: first GOAWAY, second GOAWAY, or linger
  bool has_more_ = false;          ///< more input may be waiting, but other connections come first
  bool more_output_ = false;       ///< `output_bytes_max` is reached, and the session has more to send
  bool last_ = false;              ///< nothing will be added to `output_`
  bool lingering_ = false;
  bool input_ended_ = false;
  bool closed_ = false;
};

}  // namespace starling::grpc
