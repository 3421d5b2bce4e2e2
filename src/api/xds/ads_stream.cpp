#include "xds/ads_stream.hpp"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/shown_text.hpp"
#include "grpc/message_reader.hpp"
#include "http/client.hpp"
#include "http/host_lookup.hpp"
#include "io/loop.hpp"
#include "wire/messages.hpp"

namespace starling::xds {
namespace {

constexpr std::chrono::milliseconds step_timeout{5000};  // each of: DNS, one address, the greeting
constexpr int wait_ms = 200;
constexpr std::int32_t window_bytes = 1 << 20;
constexpr std::size_t unsent_bytes_max = std::size_t{1} << 20;
constexpr std::size_t status_bytes_max = 300;

std::string_view text_at(const std::uint8_t* bytes, std::size_t count) {
  return {reinterpret_cast<const char*>(bytes), count};
}

/// A silent server is given up after 30 s.
void keep_alive(int socket) {
  constexpr int on = 1;
  setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  for (const auto& [option, value] :
       {std::pair{TCP_NODELAY, 1}, {TCP_KEEPIDLE, 15}, {TCP_KEEPINTVL, 5}, {TCP_USER_TIMEOUT, 30'000}})
    setsockopt(socket, IPPROTO_TCP, option, &value, sizeof value);
}

}  // namespace

/// Their parameters are those of nghttp2.
struct AdsStream::Callbacks {
  static AdsStream& of(void* data) { return *static_cast<AdsStream*>(data); }

  static void set(nghttp2_session_callbacks* all) {
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, void* data) {
          AdsStream& self = of(data);
          self.is_greeted_ = true;
          const bool has_content = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
          if (has_content && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
            self.end_ = "the server has ended the call" + self.status_;
          if (frame->hd.type == NGHTTP2_GOAWAY && self.end_.empty())
            self.end_ = "the server closes the connection";
          return 0;
        });
    nghttp2_session_callbacks_set_on_header_callback(
        all, [](nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_bytes,
                const std::uint8_t* value, std::size_t value_bytes, std::uint8_t, void* data) {
          const std::string_view key = text_at(name, name_bytes);
          const std::string_view text = text_at(value, value_bytes);
          const bool tells =
              key == "grpc-status" || key == "grpc-message" || (key == ":status" && text != "200");
          if (tells && of(data).status_.size() < status_bytes_max)
            of(data).status_ += fmt::format(", {} {}", key, shown(text));
          return 0;
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, [](nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes, std::size_t count,
                void* data) {
          if (of(data).status_.empty()) of(data).responses_ += text_at(bytes, count);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        all, [](nghttp2_session*, std::int32_t, std::uint32_t code, void* data) {
          if (of(data).end_.empty())
            of(data).end_ = fmt::format("the call was reset: {}", nghttp2_http2_strerror(code));
          return 0;
        });
  }

  static nghttp2_data_provider requests() {
    return {.source = {},
            .read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t* into, std::size_t most,
                                std::uint32_t*, nghttp2_data_source*, void* data) {
              const std::size_t count = of(data).requests_.copy(reinterpret_cast<char*>(into), most);
              of(data).requests_.erase(0, count);
              return count == 0 ? ssize_t{NGHTTP2_ERR_DEFERRED} : static_cast<ssize_t>(count);
            }};
  }
};

AdsStream::~AdsStream() {
  nghttp2_session_del(session_);
  if (socket_ >= 0) close(socket_);
}

std::expected<void, std::string> AdsStream::open() {
  auto tls = http::tls_client_for(options_.server, options_.tls, alpn_http2);
  if (!tls) return std::unexpected(tls.error());
  tls_ = std::move(*tls);
  if (auto connected = connect_socket(); !connected) return connected;
  begin_call();
  for (const Instant deadline = Loop::now() + step_timeout; !is_greeted_; exchange()) {
    if (!end_.empty()) return std::unexpected(end_ + (tls_ ? "" : "; if it speaks TLS, use https://"));
    if (is_stopped_ || Loop::now() > deadline)
      return std::unexpected<std::string>("it accepts connections, but does not answer");
  }
  return {};
}

std::expected<void, std::string> AdsStream::connect_socket() {
  const auto addresses = http::find_host(options_.server.host, options_.server.port, step_timeout);
  if (!addresses) return std::unexpected("cannot resolve its name: " + addresses.error());
  int error = 0;
  for (const sockaddr_storage& address : *addresses) {
    if (socket_ >= 0) close(socket_);
    socket_ = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket_ >= 0 && connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0
                ? 0
                : errno;
    for (const Instant deadline = Loop::now() + step_timeout; error == EINPROGRESS;) {
      pollfd ready{.fd = socket_, .events = POLLOUT, .revents = 0};
      socklen_t bytes = sizeof error;
      if (poll(&ready, 1, wait_ms) == 1)
        getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &bytes);
      else if (is_stopped_ || Loop::now() > deadline)
        error = ETIMEDOUT;
    }
    if (error == 0 || is_stopped_) break;
  }
  if (error != 0) return std::unexpected(std::generic_category().message(error));
  keep_alive(socket_);
  return {};
}

void AdsStream::begin_call() {
  nghttp2_session_callbacks* callbacks = nullptr;
  STARLING_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  Callbacks::set(callbacks);
  STARLING_CHECK(nghttp2_session_client_new(&session_, callbacks, this) == 0);
  nghttp2_session_callbacks_del(callbacks);
  constexpr std::array<nghttp2_settings_entry, 2> settings{
      {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes}}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, window_bytes);
  Pairs headers{{":method", "POST"},
                {":scheme", tls_ ? "https" : "http"},
                {":authority", options_.server.authority()},
                {":path", "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"},
                {"content-type", "application/grpc"},
                {"te", "trailers"},
                {"user-agent", "starling"}};
  headers.insert(headers.end(), options_.headers.begin(), options_.headers.end());
  std::vector<nghttp2_nv> fields;
  for (auto& [name, value] : headers)
    fields.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                      reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(),
                      NGHTTP2_NV_FLAG_NONE});
  const nghttp2_data_provider body = Callbacks::requests();
  call_ = nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
  if (call_ < 0) end_ = nghttp2_strerror(call_);
}

void AdsStream::send(std::string_view message) {
  std::array<char, grpc::message_prefix_bytes> prefix{};
  grpc::write_prefix(prefix.data(), message.size());
  requests_.append(prefix.data(), prefix.size()).append(message);
  nghttp2_session_resume_data(session_, call_);
}

std::expected<std::optional<std::string>, std::string> AdsStream::receive() {
  constexpr std::size_t prefix = grpc::message_prefix_bytes;
  using enum grpc::MessageReader::State;
  grpc::MessageReader head;
  const auto state = head.take(std::string_view(responses_).substr(0, prefix), wire::shared_rules_bytes_max);
  if (state == too_large)
    return std::unexpected(
        fmt::format("expected a response of at most 32 MiB, found {} bytes", head.length()));
  if (state == compressed || state == bad_flag)
    return std::unexpected<std::string>("expected gRPC messages without compression, found others");
  if (responses_.size() >= prefix + head.length()) {
    std::string message = responses_.substr(prefix, head.length());
    responses_ = responses_.substr(prefix + head.length());
    return message;
  }
  if (!end_.empty()) return std::unexpected(end_);
  exchange();
  return std::nullopt;
}

void AdsStream::exchange() {
  std::string frames;
  const std::uint8_t* next = nullptr;
  for (ssize_t count = 0; (count = nghttp2_session_mem_send(session_, &next)) > 0;)
    frames += text_at(next, static_cast<std::size_t>(count));
  if (tls_ && !tls_->encrypt(frames)) end_ = "TLS: " + tls_->error();
  unsent_ += tls_ ? std::exchange(tls_->output(), {}) : frames;
  if (unsent_.size() + requests_.size() > unsent_bytes_max) end_ = "the server does not read";
  if (end_.empty() && nghttp2_session_want_read(session_) == 0) end_ = "the server does not speak HTTP/2";
  // A failure shows in the next read, after what the server has said about it.
  const ssize_t sent = unsent_.empty() ? 0 : ::send(socket_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  if (sent > 0) unsent_.erase(0, static_cast<std::size_t>(sent));
  pollfd ready{
      .fd = socket_, .events = static_cast<short>(unsent_.empty() ? POLLIN : POLLIN | POLLOUT), .revents = 0};
  if (end_.empty() && poll(&ready, 1, wait_ms) == 1) read_socket();
}

void AdsStream::read_socket() {
  std::array<char, 32768> buffer{};
  const ssize_t count = recv(socket_, buffer.data(), buffer.size(), 0);
  if (count == 0) end_ = "the server has closed the connection";
  if (count < 0 && errno != EAGAIN && errno != EINTR) end_ = std::generic_category().message(errno);
  if (count <= 0) return;
  const std::string_view received(buffer.data(), static_cast<std::size_t>(count));
  const auto plain = tls_ ? tls_->decrypt(received) : received;
  if (!plain)
    end_ = "TLS: " + tls_->error();
  else if (nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(plain->data()),
                                    plain->size()) < 0)
    end_ = "the server does not speak HTTP/2";
}

}  // namespace starling::xds
