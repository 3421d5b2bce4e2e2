/// The interface of a gRPC method that answers one message with any number of messages, sent when there is
/// something new: for example `grpc.health.v1.Health/Watch`.
#pragma once

#include <string_view>

#include "grpc/method.hpp"

namespace starling::grpc {

/// The sending side of an accepted call.
class MessageSink {
 public:
  /// Sends `message`. It replaces an earlier message that could not be sent yet because the client does not
  /// read: only the newest state matters, and no queue builds up. Never calls the method back.
  virtual void send(std::string_view message) = 0;
  /// The same value for all calls of one connection. Only for comparisons.
  virtual const void* connection() const = 0;

 protected:
  ~MessageSink() = default;
};

class StreamMethod {
 public:
  virtual std::string_view path() const = 0;
  /// Returns `ok` to accept the call. `sink` may then be used, from within `open` until `on_closed`. Any
  /// other status ends the call. If `open` throws, the client gets `internal`, and `sink` must not be used
  /// any more.
  virtual CallStatus open(std::string_view request, MessageSink& sink) = 0;
  /// The call has ended: the client or the connection is gone, or the server has closed the stream.
  virtual void on_closed(MessageSink& sink) = 0;

 protected:
  ~StreamMethod() = default;
};

}  // namespace starling::grpc
