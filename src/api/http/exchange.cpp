#include "http/exchange.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "io/client_stream.hpp"

namespace starling::http {
namespace {

constexpr std::size_t answer_read_bytes_max = std::size_t{16} * 1024;

Exchange& exchange_of(llhttp_t* parser) {
  return *static_cast<Exchange*>(parser->data);
}

template <class H>
Exchange* exchange_of(const H* handle) {
  return static_cast<Exchange*>(handle->data);
}

}  // namespace

Exchange::Exchange(Loop& loop, const Url& url, std::vector<sockaddr_storage> addresses,
                   const ClientOptions& options)
    : loop_(loop),
      url_(url),
      addresses_(std::move(addresses)),
      options_(options),
      read_buffer_(answer_read_bytes_max) {
  llhttp_init(&parser_, HTTP_RESPONSE, &settings());
  parser_.data = this;
}

Exchange::~Exchange() {
  finish();
}

void Exchange::start(std::unique_ptr<TlsSession> tls) {
  tls_ = std::move(tls);
  uv_update_time(loop_.get());
  deadline_ms_ = uv_now(loop_.get()) +
                 static_cast<std::uint64_t>(std::max<std::int64_t>(options_.total_timeout.count(), 1));
  timer_ = make_handle(uv_timer_init, loop_.get(), this);
  arm(options_.total_timeout);
  connect_next();
}

std::expected<ClientResponse, std::string> Exchange::take_result() {
  if (!error_.empty()) return std::unexpected<std::string>(std::move(error_));
  return std::move(response_);
}

void Exchange::connect_next() {
  auto tcp = std::make_unique<uv_tcp_t>();
  if (const int error = uv_tcp_init(loop_.get(), tcp.get()); error != 0)
    return fail(cannot_connect(uv_strerror(error)));
  tcp_ = adopt(std::move(tcp), this);
  arm(options_.connect_timeout);
  auto request = std::make_unique<uv_connect_t>();
  const auto on_done = [](uv_connect_t* done, int status) {
    const std::unique_ptr<uv_connect_t> owned(done);
    if (Exchange* self = exchange_of(done->handle)) self->on_connected(status);
  };
  const auto* address = reinterpret_cast<const sockaddr*>(&addresses_[next_address_++]);
  const int error = uv_tcp_connect(request.get(), tcp_.get(), address, on_done);
  if (error != 0) return on_connect_failed(error);
  static_cast<void>(request.release());  // on_done has it now
}

void Exchange::on_connected(int status) {
  if (status != 0) return on_connect_failed(status);
  connected_ = true;
  arm(options_.total_timeout);
  send();
}

void Exchange::on_connect_failed(int status) {
  tcp_.reset();
  if (next_address_ < addresses_.size()) return connect_next();
  fail(cannot_connect(status == UV_ETIMEDOUT ? "no response" : uv_strerror(status)));
}

std::string Exchange::request_bytes() const {
  std::string bytes = fmt::format("{} {} HTTP/1.1\r\n", options_.method, url_.target);
  std::string host = url_.authority();
  if (url_.port == (url_.is_tls ? 443 : 80))
    host.erase(host.rfind(':'));  // gateways may route by the exact text
  using Standard = std::pair<std::string_view, std::string_view>;
  for (const auto& [name, value] :
       {Standard{"Host", host}, {"User-Agent", "starling"}, {"Accept", "*/*"}, {"Connection", "close"}})
    if (!options_.has_header(name)) bytes += fmt::format("{}: {}\r\n", name, value);
  for (const auto& [name, value] : options_.headers) bytes += fmt::format("{}: {}\r\n", name, value);
  if (!options_.body.empty()) bytes += fmt::format("Content-Length: {}\r\n", options_.body.size());
  return bytes + "\r\n" + options_.body;
}

void Exchange::send() {
  auto* stream = reinterpret_cast<uv_stream_t*>(tcp_.get());
  if (tls_ && !tls_->encrypt(request_bytes())) return fail(cannot_connect(tls_->error()));
  write_and_forget(stream, tls_ ? std::exchange(tls_->output(), {}) : request_bytes());
  const auto allocate = [](uv_handle_t* handle, std::size_t, uv_buf_t* into) {
    if (Exchange* self = exchange_of(handle))
      *into = uv_buf_init(self->read_buffer_.data(), static_cast<unsigned>(self->read_buffer_.size()));
  };
  const auto on_read = [](uv_stream_t* from, ssize_t count, const uv_buf_t*) {
    if (Exchange* self = exchange_of(from)) self->on_read(count);
  };
  if (const int error = uv_read_start(stream, allocate, on_read); error != 0)
    fail(cannot_connect(uv_strerror(error)));
}

void Exchange::on_read(ssize_t count) {
  if (count == 0) return;
  if (count == UV_EOF) return on_end_of_input();
  if (count < 0)
    return fail(
        fmt::format("lost the connection to {}: {}", url_.server(), uv_strerror(static_cast<int>(count))));
  received_bytes_ += static_cast<std::size_t>(count);
  if (received_bytes_ > options_.response_bytes_max)
    return fail(fmt::format("the response of {} is larger than {} bytes; request less data", url_.server(),
                            options_.response_bytes_max));
  std::string_view bytes(read_buffer_.data(), static_cast<std::size_t>(count));
  if (tls_) {
    const auto plain = tls_->decrypt(bytes);
    write_and_forget(reinterpret_cast<uv_stream_t*>(tcp_.get()), std::exchange(tls_->output(), {}));
    if (!plain)
      return fail(
          fmt::format("TLS with {} failed: {}; {}", url_.server(), tls_->error(), options_.remedies.no_tls));
    bytes = *plain;
  }
  const llhttp_errno_t error = llhttp_execute(&parser_, bytes.data(), bytes.size());
  if (done_) return finish();
  if (error != HPE_OK)
    fail(fmt::format("{} sent a response that is not HTTP: {}; {}", url_.server(),
                     llhttp_get_error_reason(&parser_), options_.remedies.no_http));
}

void Exchange::on_end_of_input() {
  // A response without a length ends when the connection is closed.
  if (response_.status != 0 && !interim_ && llhttp_message_needs_eof(&parser_) != 0) llhttp_finish(&parser_);
  if (done_) return finish();
  fail(fmt::format("{} closed the connection before its response was complete; try again", url_.server()));
}

void Exchange::on_timeout() {
  if (connected_)
    return fail(fmt::format("no response from {} within {} ms; {}", url_.server(),
                            options_.total_timeout.count(), options_.remedies.no_response));
  if (uv_now(loop_.get()) >= deadline_ms_) next_address_ = addresses_.size();  // no time left for the others
  on_connect_failed(UV_ETIMEDOUT);
}

void Exchange::arm(std::chrono::milliseconds timeout) {
  const std::uint64_t now_ms = uv_now(loop_.get());
  const std::uint64_t left_ms = deadline_ms_ > now_ms ? deadline_ms_ - now_ms : 0;
  const auto wanted_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(timeout.count(), 1));
  uv_timer_start(timer_.get(), call_owner<&Exchange::on_timeout>, std::min(wanted_ms, left_ms), 0);
}

int Exchange::on_header_piece(std::string_view piece, bool value) {
  auto& headers = response_.headers;
  if (!value && in_value_) headers.emplace_back();
  in_value_ = value;
  if (headers.empty()) return HPE_OK;
  (value ? headers.back().second : headers.back().first).append(piece);
  return HPE_OK;
}

int Exchange::on_headers_complete() {
  response_.status = parser_.status_code;
  interim_ = response_.status / 100 == 1;
  return options_.method == "HEAD" || options_.ends_with_head
             ? 1
             : 0;  // 1: no body follows, whatever the headers say
}

int Exchange::on_body(std::string_view piece) {
  response_.body.append(piece);
  return HPE_OK;
}

int Exchange::on_message_complete() {
  if (interim_) {
    response_ = ClientResponse{};
    in_value_ = true;
    return HPE_OK;
  }
  done_ = true;
  return HPE_PAUSED;
}

const llhttp_settings_t& Exchange::settings() {
  static const llhttp_settings_t instance = [] {
    llhttp_settings_t made{};
    llhttp_settings_init(&made);
    made.on_header_field = [](llhttp_t* parser, const char* at, std::size_t length) {
      return exchange_of(parser).on_header_piece({at, length}, false);
    };
    made.on_header_value = [](llhttp_t* parser, const char* at, std::size_t length) {
      return exchange_of(parser).on_header_piece({at, length}, true);
    };
    made.on_headers_complete = [](llhttp_t* parser) { return exchange_of(parser).on_headers_complete(); };
    made.on_body = [](llhttp_t* parser, const char* at, std::size_t length) {
      return exchange_of(parser).on_body({at, length});
    };
    made.on_message_complete = [](llhttp_t* parser) { return exchange_of(parser).on_message_complete(); };
    return made;
  }();
  return instance;
}

void Exchange::fail(std::string message) {
  error_ = std::move(message);
  finish();
}

void Exchange::finish() {
  tcp_.reset();
  timer_.reset();
}

std::string Exchange::cannot_connect(std::string_view why) const {
  return fmt::format("cannot connect to {}: {}; {}", url_.server(), why, options_.remedies.no_connection);
}

}  // namespace starling::http
