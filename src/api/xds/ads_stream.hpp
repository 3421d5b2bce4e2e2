/// One call of the Aggregated Discovery Service, on a connection of its own. All functions block.
///
/// A server that has vanished is found by the keepalive of TCP. PINGs would not do: servers in Go close the
/// connection if these come more often than every five minutes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/url.hpp"
#include "io/tls_session.hpp"
#include "xds/discovery_codec.hpp"

struct nghttp2_session;

namespace starling::xds {

class AdsStream {
 public:
  struct Options {
    http::Url server;
    TlsContext::Options tls;
    Pairs headers;
  };

  /// Waits end soon after `is_stopped` is set. Both must outlive this object.
  AdsStream(const Options& options, const std::atomic<bool>& is_stopped)
      : options_(options), is_stopped_(is_stopped) {}
  ~AdsStream();
  AdsStream(const AdsStream&) = delete;
  AdsStream& operator=(const AdsStream&) = delete;

  /// Reads the certificates, resolves the name, and returns when the server speaks HTTP/2.
  std::expected<void, std::string> open();
  /// It leaves during the next `receive`.
  void send(std::string_view message);
  /// The next message; nothing if none is complete after a short wait. Error: why the call has ended.
  std::expected<std::optional<std::string>, std::string> receive();

 private:
  struct Callbacks;

  std::expected<void, std::string> connect_socket();
  void begin_call();
  /// Sends and receives once. Sets `end_` if the connection is broken.
  void exchange();
  void read_socket();

  const Options& options_;
  const std::atomic<bool>& is_stopped_;
  int socket_ = -1;
  std::unique_ptr<TlsSession> tls_;
  nghttp2_session* session_ = nullptr;
  std::int32_t call_ = 0;
  bool is_greeted_ = false;
  std::string requests_;   // that nghttp2 has not taken yet
  std::string unsent_;     // that the socket has not taken yet
  std::string responses_;  // at most one message and one read
  std::string status_;     // what headers and trailers say about a failure
  std::string end_;        // why the call has ended; empty: it runs
};

}  // namespace starling::xds
