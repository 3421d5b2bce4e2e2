/// Accepts the connections of a front end, on a TCP endpoint or on a Unix domain socket.
///
/// A Unix domain socket is for a gateway on the same machine (a sidecar): no port, no network. A socket that
/// a dead process left at the path is replaced. A socket on which a process still listens, or any other file,
/// stays, and listening fails.
#pragma once

#include <uv.h>

#include <expected>
#include <string>

#include "base/endpoint.hpp"
#include "io/client_stream.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"
#include "io/unix_socket.hpp"

namespace starling {

class StreamListener {
 public:
  class Acceptor {
   public:
    /// A new connection that has not been read from. The new owner sets its `data`.
    virtual void on_connection(Handle<ClientStream> stream) = 0;
    /// Accepting failed with this libuv error, usually because no file descriptor is free.
    virtual void on_accept_failed(int error) = 0;

   protected:
    ~Acceptor() = default;
  };

  /// `loop` and `acceptor` must outlive this object.
  StreamListener(Loop& loop, Acceptor& acceptor) : loop_(loop), acceptor_(&acceptor) {}
  ~StreamListener() { close(); }
  StreamListener(const StreamListener&) = delete;
  StreamListener& operator=(const StreamListener&) = delete;

  void pass_to(Acceptor& acceptor) { acceptor_ = &acceptor; }

  /// Port 0 picks a free port; `::` accepts IPv4 too. `queue_max`: maximum number of connections that wait in
  /// the kernel. Returns the actual endpoint. Error: a libuv error number, for uv_strerror; `listen` may then
  /// be called again.
  std::expected<Endpoint, int> listen(const Endpoint& endpoint, int queue_max);
  /// Error: one line that names the path and says what to do.
  std::expected<void, std::string> listen_unix(const UnixAddress& address, int queue_max);

  /// Passes the connections that wait in the kernel to the acceptor now, without waiting for a loop
  /// iteration.
  void accept_queued();
  /// Stops listening and removes the path of a Unix domain socket. The kernel resets connections that are
  /// still queued, so a drain uses `accept_and_close`.
  void close();
  /// Passes the queued connections to the acceptor, then closes. On a Unix domain socket no connection is
  /// lost: its path is removed first, so no client can join the queue. On TCP, a client that connects in the
  /// microseconds between the two steps is still reset.
  void accept_and_close();

 private:
  static void on_uv_connection(uv_stream_t* stream, int status);
  void on_connection(int status);
  /// A stream of the listener's kind, not connected yet. Null on failure, after `on_accept_failed`.
  Handle<ClientStream> make_stream();
  void welcome(Handle<ClientStream> accepted);

  Loop& loop_;
  Acceptor* acceptor_;
  Handle<ClientStream> listener_;
  int queue_max_ = 0;
  UnixSocket unix_socket_;  ///< its path is removed at close; the path is empty for TCP
};

}  // namespace starling
