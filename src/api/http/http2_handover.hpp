/// Interface for taking over connections that use HTTP/2 with prior knowledge.
#pragma once

#include <string_view>

#include "io/client_stream.hpp"
#include "io/handle.hpp"

namespace starling::http {

/// The first bytes of every such connection (RFC 9113, section 3.4).
inline constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

class Http2Handover {
 public:
  /// Takes over `stream`. Reading is stopped, nothing has been written, and the new owner may set `data`.
  /// `received` holds all bytes read so far, from the start of the preface; it is valid only during the call.
  virtual void on_http2(Handle<ClientStream> stream, std::string_view received) = 0;

 protected:
  ~Http2Handover() = default;
};

}  // namespace starling::http
