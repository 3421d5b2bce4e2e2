/// Stands between a listener and a front end, and passes connections on when their TLS handshake is done.
///
/// A handshake costs as much as a hundred requests. So one turn of the loop makes one step of one handshake,
/// and a flood of them delays a request by one step. Handshakes have places of their own: clients that never
/// finish one cannot displace connections of gateways.
#pragma once

#include <uv.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string_view>

#include "io/stream_listener.hpp"
#include "io/ticker.hpp"
#include "io/tls_context.hpp"
#include "io/tls_session.hpp"

namespace starling {

class TlsAcceptor final : public StreamListener::Acceptor {
 public:
  struct Options {
    std::string_view protocols;
    /// One more replaces the handshake that has waited longest for its client.
    std::size_t handshakes_max = 1024;
    std::chrono::milliseconds timeout{10'000};
    std::function<void(const Endpoint& client, std::string_view why)> on_failure;
  };

  /// All three must outlive this object. A new value of `context` applies to the next handshake.
  TlsAcceptor(Loop& loop, const TlsContext& context, StreamListener::Acceptor& next, Options options);
  TlsAcceptor(const TlsAcceptor&) = delete;
  TlsAcceptor& operator=(const TlsAcceptor&) = delete;

  void on_connection(Handle<ClientStream> stream) override;
  void on_accept_failed(int error) override { next_.on_accept_failed(error); }

  /// For a node that stops: a shorter timeout.
  void hurry(std::chrono::milliseconds timeout) { options_.timeout = timeout; }
  std::size_t open_count() const { return waiting_.size() + readable_.size(); }

 private:
  struct Pending {
    TlsAcceptor* owner = nullptr;
    Handle<ClientStream> stream;
    Endpoint client;
    Instant began{};
    std::unique_ptr<TlsSession> session;  ///< null before the first input
    std::list<Pending>::iterator self;
  };

  /// `pending` is in `waiting_`, here and below.
  void await_input(Pending& pending);
  void on_readable(Pending& pending);
  void give_up(Pending& pending, std::string_view why);
  void step();
  void sweep();

  const TlsContext& context_;
  StreamListener::Acceptor& next_;
  Options options_;
  std::list<Pending> waiting_;   // for their clients
  std::list<Pending> readable_;  // for their turn
  Handle<uv_idle_t> turns_;
  Ticker sweeper_;
};

}  // namespace starling
