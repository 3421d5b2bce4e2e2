/// The interface of a unary gRPC method: it gets the bytes of one message and returns the bytes of one
/// message, now or later. The transport (framing, HTTP/2, status codes on the wire) does not know the
/// methods, and they do not know the transport.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "frontend/given_leases.hpp"
#include "frontend/late_answer.hpp"

namespace starling::grpc {

/// The codes of gRPC that are used here, with their numbers on the wire.
enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  resource_exhausted = 8,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
};

/// As gRPC writes it.
constexpr std::string_view name(Code code) {
  switch (code) {
    case Code::ok:
      return "OK";
    case Code::cancelled:
      return "CANCELLED";
    case Code::unknown:
      return "UNKNOWN";
    case Code::invalid_argument:
      return "INVALID_ARGUMENT";
    case Code::deadline_exceeded:
      return "DEADLINE_EXCEEDED";
    case Code::not_found:
      return "NOT_FOUND";
    case Code::resource_exhausted:
      return "RESOURCE_EXHAUSTED";
    case Code::unimplemented:
      return "UNIMPLEMENTED";
    case Code::internal:
      return "INTERNAL";
    case Code::unavailable:
      return "UNAVAILABLE";
  }
  return "UNKNOWN";
}

struct CallStatus {
  Code code = Code::ok;
  /// UTF-8 text for the operator of the client, sent percent-encoded as `grpc-message`; empty with `ok`.
  /// Valid until the next call of the same method.
  std::string_view message;
  bool is_late = false;  ///< there is no reply yet: call `UnaryMethod::later`
};

class UnaryMethod {
 public:
  /// "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"; must never change.
  virtual std::string_view path() const = 0;
  /// Appends the reply to `reply`; what was appended is dropped unless the code is `ok`. `request` is valid
  /// only during the call. If it throws, the client gets `internal`. `timeout_ms`: the client's
  /// `grpc-timeout`; 0: none.
  virtual CallStatus call(std::string_view request, std::uint64_t timeout_ms, std::string& reply) = 0;
  /// The reply to the last call, if that `is_late`. Its code is `ok`.
  virtual std::unique_ptr<LateBytes> later() { return nullptr; }
  /// Of the reply that was made last, late or not.
  virtual GivenLease lease() const { return {}; }
  /// Not empty: the method takes large messages, and this is its reply if the server has no room for one.
  virtual std::string_view reply_without_room() const { return {}; }

 protected:
  ~UnaryMethod() = default;
};

}  // namespace starling::grpc
