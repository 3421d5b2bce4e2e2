/// An accepted connection of a front end: TCP or a Unix domain socket. After `accept` both are one
/// uv_stream_t.
#pragma once

#include <uv.h>

#include <chrono>
#include <memory>
#include <string>

#include "base/endpoint.hpp"
#include "io/handle.hpp"
#include "io/stream_cipher.hpp"

namespace starling {

struct ClientStream {
  union {
    uv_stream_t stream;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
  };
  std::unique_ptr<StreamCipher> cipher;  ///< null: no TLS
};

/// Takes over a stream that uv_tcp_init or uv_pipe_init has accepted.
inline Handle<ClientStream> adopt_stream(std::unique_ptr<ClientStream> initialised, void* owner) {
  initialised->stream.data = owner;
  return Handle<ClientStream>(initialised.release());
}

/// The client's address and port; unspecified for a Unix domain socket, and if the system does not report it.
Endpoint client_of(const ClientStream& stream);

/// True if the kernel holds bytes that have not been read. Closing a TCP connection then resets it, and the
/// client may lose the response.
bool has_unread_input(const ClientStream& stream);

/// True if the client has closed at least its sending side, even if its last bytes have not been read.
bool has_hung_up(const ClientStream& stream);

/// True if the client's system has refused the connection's bytes, and no read or write has reported that.
bool is_reset(const ClientStream& stream);

/// The time since the kernel received the client's last bytes; 0 for a Unix domain socket.
std::chrono::milliseconds time_since_input(const ClientStream& stream);

/// -1 if the stream is closed.
int socket_of(const ClientStream& stream);

/// For a few bytes. Errors are ignored, because the next read has them too.
void write_and_forget(uv_stream_t* stream, std::string bytes);

}  // namespace starling
