/// Base class for the HTTP and the gRPC connection: reads from and writes to the stream of one client.
///
/// It reads into a buffer that all connections share, and writes without copying. `Connection` derives from
/// this class and implements four functions:
/// - `on_read(ssize_t, std::string_view)`: the number of bytes that were read, 0, or a libuv error; and what
///   they say, which with TLS may be more, less or nothing;
/// - `on_written(int status, Buffer&&)`: a write that could not finish at once has ended; its buffer can be
///   reused;
/// - `on_stream_failed()`: the client has disconnected, or the system refuses to read or write;
/// - `settle()`: called last in each callback. It may destroy the connection.
#pragma once

#include <sys/socket.h>
#include <uv.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text_buffer.hpp"
#include "io/client_stream.hpp"
#include "io/handle.hpp"

namespace starling {

template <class Connection, class Buffer>
class StreamConnection {
 protected:
  StreamConnection() = default;
  /// Without the end of TLS, clients take a closed connection for an attack, and report an error.
  ~StreamConnection() {
    if (stream_ == nullptr || stream_->cipher == nullptr) return;
    stream_->cipher->end();
    try_to_send(stream_->cipher->output());
  }

  uv_stream_t* stream() const { return &stream_->stream; }
  const ClientStream& client_stream() const { return *stream_; }

  void adopt(Handle<ClientStream> stream) {
    stream_ = std::move(stream);
    stream_->stream.data = static_cast<Connection*>(this);
  }
  /// Stops reading and returns the stream to its next owner.
  Handle<ClientStream> release() {
    uv_read_stop(stream());
    stream_->stream.data = nullptr;
    return std::move(stream_);
  }

  /// `shared`: the buffer for the input. Its content is valid only during `on_read`.
  void set_reading(bool wanted, std::vector<char>& shared) {
    if (wanted == reading_) return;
    reading_ = wanted;
    if (!wanted) {
      uv_read_stop(stream());
      return;
    }
    read_buffer_ = &shared;
    const auto allocate = [](uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
      if (const Connection* self = owner_of(reinterpret_cast<uv_stream_t*>(handle)))
        *buffer = uv_buf_init(self->read_buffer_->data(), static_cast<unsigned>(self->read_buffer_->size()));
    };
    const auto on_read = [](uv_stream_t* stream, ssize_t count, const uv_buf_t*) {
      if (Connection* self = owner_of(stream)) {
        self->pass_on(count);
        self->settle();
      }
    };
    if (uv_read_start(stream(), allocate, on_read) != 0) self().on_stream_failed();
  }

  /// Writes `output`. Returns how many bytes the socket did not accept at once. If there are any, they are
  /// now in a write in progress, which owns the buffer, and `output` is empty.
  std::size_t write(Buffer& output) {
    StreamCipher* const cipher = stream_->cipher.get();
    std::string encrypted;
    if (cipher != nullptr) {
      if (!cipher->encrypt(view_of(output))) {
        self().on_stream_failed();
        return 0;
      }
      encrypted.swap(cipher->output());
    }
    const uv_buf_t whole = buffer_of(cipher != nullptr ? encrypted : view_of(output));
    int written = uv_try_write(stream(), &whole, 1);
    if (written == UV_EAGAIN) written = 0;
    if (written < 0) {
      self().on_stream_failed();
      return 0;
    }
    const auto written_bytes = static_cast<std::size_t>(written);
    const std::size_t rest_bytes = whole.len - written_bytes;
    if (rest_bytes == 0) return 0;
    auto write = std::make_unique<Write>();
    write->bytes = std::exchange(output, {});
    write->encrypted = std::move(encrypted);
    const uv_buf_t rest =
        buffer_of((cipher != nullptr ? write->encrypted : view_of(write->bytes)).substr(written_bytes));
    const auto on_done = [](uv_write_t* request, int status) {
      const std::unique_ptr<Write> done(reinterpret_cast<Write*>(request));
      if (Connection* self = owner_of(request->handle)) {
        self->on_written(status, std::move(done->bytes));
        self->settle();
      }
    };
    if (uv_write(&write->request, stream(), &rest, 1, on_done) != 0) {
      self().on_stream_failed();
      return 0;
    }
    static_cast<void>(write.release());  // on_done owns it now
    return rest_bytes;
  }

  /// Closes the sending side of the stream. False: the client has already disconnected.
  bool shut_down() {
    if (StreamCipher* cipher = stream_->cipher.get()) {
      cipher->end();
      write_and_forget(stream(), std::exchange(cipher->output(), {}));
    }
    auto request = std::make_unique<uv_shutdown_t>();
    const auto on_done = [](uv_shutdown_t* done, int) { delete done; };
    if (uv_shutdown(request.get(), stream(), on_done) != 0) return false;
    static_cast<void>(request.release());  // on_done owns it now
    return true;
  }

 private:
  /// A write in progress. It owns its bytes, because the connection may be destroyed before it ends.
  struct Write {
    uv_write_t request{};
    Buffer bytes;
    std::string encrypted;  ///< with TLS this is sent instead
  };
  /// Of what TLS itself answers, such as alerts, while the client does not read.
  static constexpr std::size_t tls_unsent_bytes_max = 4096;

  void try_to_send(std::string& bytes) {
    if (bytes.empty()) return;
    const uv_buf_t buffer = buffer_of(bytes);
    if (const int written = uv_try_write(stream(), &buffer, 1); written > 0)
      bytes.erase(0, static_cast<std::size_t>(written));
  }

  void pass_on(ssize_t count) {
    const std::string_view bytes(read_buffer_->data(), count > 0 ? static_cast<std::size_t>(count) : 0);
    StreamCipher* const cipher = stream_->cipher.get();
    if (cipher == nullptr || count <= 0) return self().on_read(count, bytes);
    const auto plain = cipher->decrypt(bytes);
    std::string& own = cipher->output();
    try_to_send(own);
    if (!plain || own.size() > tls_unsent_bytes_max) return self().on_stream_failed();
    // The end of the input then comes as without TLS: when the connection has answered and reads again.
    if (cipher->has_ended()) shutdown(socket_of(*stream_), SHUT_RD);
    if (!plain->empty()) self().on_read(count, *plain);
  }

  static uv_buf_t buffer_of(std::string_view bytes) {
    return uv_buf_init(const_cast<char*>(bytes.data()), static_cast<unsigned>(bytes.size()));  // only read
  }
  static std::string_view view_of(const std::string& bytes) { return bytes; }
  static std::string_view view_of(const TextBuffer& bytes) { return bytes.view(); }
  /// The connection that a callback belongs to, or null if it was destroyed.
  static Connection* owner_of(const uv_stream_t* stream) { return static_cast<Connection*>(stream->data); }
  Connection& self() { return static_cast<Connection&>(*this); }

  Handle<ClientStream> stream_;
  std::vector<char>* read_buffer_ = nullptr;
  bool reading_ = false;
};

}  // namespace starling
