/// One HTTP request of the client and its response: connect, send, read. Used only by `client.hpp`.
///
/// The exchange ends by closing its handles, so the loop has no more work and returns. `take_result` then
/// returns the response or the error. One timeout covers the whole exchange, a shorter one each attempt to
/// connect.
#pragma once

#include <llhttp.h>
#include <sys/socket.h>
#include <uv.h>

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "http/client.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling::http {

class Exchange {
 public:
  /// The addresses are tried in order; there must be at least one.
  Exchange(Loop& loop, const Url& url, std::vector<sockaddr_storage> addresses, const ClientOptions& options);
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  ~Exchange();

  /// `tls` may be null.
  void start(std::unique_ptr<TlsSession> tls = nullptr);
  bool is_over() const { return !timer_; }
  /// Call this when it is over.
  std::expected<ClientResponse, std::string> take_result();

 private:
  void connect_next();
  void on_connected(int status);
  void on_connect_failed(int status);
  std::string request_bytes() const;
  void send();
  void on_read(ssize_t count);
  void on_end_of_input();
  void on_timeout();
  void arm(std::chrono::milliseconds timeout);

  int on_header_piece(std::string_view piece, bool value);
  int on_headers_complete();
  int on_body(std::string_view piece);
  int on_message_complete();
  static const llhttp_settings_t& settings();

  void fail(std::string message);
  void finish();
  std::string cannot_connect(std::string_view why) const;

  Loop& loop_;
  const Url& url_;
  const std::vector<sockaddr_storage> addresses_;
  const ClientOptions& options_;
  std::uint64_t deadline_ms_ = 0;  ///< by uv_now, for the whole exchange
  std::size_t next_address_ = 0;
  Handle<uv_tcp_t> tcp_;
  std::unique_ptr<TlsSession> tls_;
  Handle<uv_timer_t> timer_;
  bool connected_ = false;
  llhttp_t parser_{};
  std::vector<char> read_buffer_;
  std::size_t received_bytes_ = 0;
  bool in_value_ = true;  ///< true at first, so that the first name starts a header
  bool interim_ = false;  ///< a 1xx response: the final one follows
  bool done_ = false;
  ClientResponse response_;
  std::string error_;
};

}  // namespace starling::http
