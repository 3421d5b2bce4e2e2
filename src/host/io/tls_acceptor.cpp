#include "io/tls_acceptor.hpp"

#include <sys/socket.h>

#include <iterator>
#include <utility>

namespace starling {
namespace {

constexpr std::string_view too_slow = "the handshake took too long";
constexpr std::string_view answer_without_tls =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: "
    "48\r\n\r\n"
    R"({"message":"this port speaks TLS; use https://"})";

}  // namespace

TlsAcceptor::TlsAcceptor(Loop& loop, const TlsContext& context, StreamListener::Acceptor& next,
                         Options options)
    : context_(context),
      next_(next),
      options_(std::move(options)),
      sweeper_(loop, std::chrono::milliseconds(500), [this] { sweep(); }) {
  turns_ = make_handle(uv_idle_init, loop.get(), this);
}

void TlsAcceptor::on_connection(Handle<ClientStream> stream) {
  const Endpoint client = client_of(*stream);
  if (open_count() >= options_.handshakes_max) {
    constexpr std::string_view why = "too many handshakes at a time";
    if (waiting_.empty()) return options_.on_failure(client, why);
    give_up(waiting_.front(), why);
  }
  Pending& pending = waiting_.emplace_back(
      Pending{.owner = this, .stream = std::move(stream), .client = client, .began = Loop::now()});
  pending.self = std::prev(waiting_.end());
  pending.stream->stream.data = &pending;
  await_input(pending);
}

void TlsAcceptor::await_input(Pending& pending) {
  // Without a buffer libuv reads nothing, and only says that there is input (UV_ENOBUFS).
  const auto no_buffer = [](uv_handle_t*, std::size_t, uv_buf_t* buffer) {
    *buffer = uv_buf_init(nullptr, 0);
  };
  const auto on_input = [](uv_stream_t* stream, ssize_t, const uv_buf_t*) {
    if (auto* found = static_cast<Pending*>(stream->data)) found->owner->on_readable(*found);
  };
  if (uv_read_start(&pending.stream->stream, no_buffer, on_input) != 0) waiting_.erase(pending.self);
}

void TlsAcceptor::on_readable(Pending& pending) {
  uv_read_stop(&pending.stream->stream);
  readable_.splice(readable_.end(), waiting_, pending.self);
  uv_idle_start(turns_.get(), call_owner<&TlsAcceptor::step>);
}

void TlsAcceptor::give_up(Pending& pending, std::string_view why) {
  if (!why.empty()) options_.on_failure(pending.client, why);
  // Unread input would make the kernel reset the connection, and the client lose the reason.
  (void)recv(socket_of(*pending.stream), nullptr, std::size_t{64} * 1024, MSG_DONTWAIT | MSG_TRUNC);
  waiting_.erase(pending.self);
}

void TlsAcceptor::step() {
  using enum TlsSession::Handshake;
  Pending& pending = readable_.front();
  waiting_.splice(waiting_.end(), readable_, pending.self);
  if (readable_.empty()) uv_idle_stop(turns_.get());
  if (!pending.session) pending.session = std::make_unique<TlsSession>(context_, options_.protocols);
  const TlsSession::Handshake state = pending.session->accept(socket_of(*pending.stream));
  std::string output = std::exchange(pending.session->output(), {});
  write_and_forget(&pending.stream->stream,
                   state == plain ? std::string(answer_without_tls) : std::move(output));
  if (state == unused) return give_up(pending, "");
  if (state == plain) return give_up(pending, "the client does not speak TLS");
  if (state == failed) return give_up(pending, pending.session->error());
  if (state == needs_input)
    return Loop::now() - pending.began < options_.timeout ? await_input(pending) : give_up(pending, too_slow);
  Handle<ClientStream> stream = std::move(pending.stream);
  stream->stream.data = nullptr;
  stream->cipher = std::move(pending.session);
  waiting_.erase(pending.self);
  next_.on_connection(std::move(stream));
}

void TlsAcceptor::sweep() {
  const Instant now = Loop::now();
  for (auto next = waiting_.begin(); next != waiting_.end();)
    if (Pending& pending = *next++; now - pending.began >= options_.timeout)
      give_up(pending, pending.session ? too_slow : "");
}

}  // namespace starling
