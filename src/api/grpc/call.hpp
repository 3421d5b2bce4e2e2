/// The state of one gRPC call: what is known of its request, and the part of its answer that remains to be
/// sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "grpc/message_reader.hpp"
#include "grpc/method.hpp"
#include "grpc/request_head.hpp"
#include "grpc/stream_method.hpp"

namespace starling::grpc {

class Session;

/// Memory that each buffer of a call keeps for the next call.
inline constexpr std::size_t call_kept_bytes_max = 1'024;

/// Calls are list nodes that move between the list of free calls and the lists of a session. So a new call
/// allocates nothing if as many calls have been open at a time before.
struct Call final : MessageSink {
  enum class Phase : std::uint8_t {
    asking,     ///< headers and message are being received
    waiting,    ///< for `late`
    streaming,  ///< accepted by a StreamMethod
    answered,   ///< the rest of the answer is in `output`, `code` and `message`
  };

  void send(std::string_view bytes) override;
  const void* connection() const override { return session; }
  bool may_be_large() const { return unary != nullptr && !unary->reply_without_room().empty(); }
  /// Prepares the object for another call.
  void reset();

  std::list<Call>::iterator self;
  Session* session = nullptr;
  std::uint64_t since_ms = 0;  ///< of uv_now, when the call began or was given up
  std::size_t charged_bytes = 0;
  std::size_t charged_large_bytes = 0;
  std::int32_t id = 0;
  Phase phase = Phase::asking;
  Code code = Code::ok;
  bool request_ended = false;
  bool answer_ended = false;  ///< all of it has been handed to the connection
  bool plain_http = false;    ///< the request was not gRPC: the answer has no trailers
  bool is_stream = false;     ///< accepted by a StreamMethod; call its `on_closed` at the end
  bool deferred = false;      ///< nghttp2 waits until `resume` says that `output` has grown
  bool given_up = false;      ///< the client did not read the answer in time
  UnaryMethod* unary = nullptr;
  StreamMethod* streaming = nullptr;
  std::unique_ptr<LateBytes> late;
  RequestHead head;
  MessageReader reader;
  std::string output;           ///< framed messages
  std::size_t output_sent = 0;  ///< bytes of `output`
  std::string message;          ///< `grpc-message`, encoded
};

}  // namespace starling::grpc
