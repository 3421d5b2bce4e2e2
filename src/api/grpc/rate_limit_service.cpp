#include "grpc/rate_limit_service.hpp"

#include <fmt/format.h>

#include <utility>

#include "grpc/rls_codec.hpp"

namespace starling::grpc {

CallStatus RateLimitService::call(std::string_view request, std::uint64_t timeout_ms, std::string& reply) {
  CallStatus status;
  try {
    status = answer(request, timeout_ms, reply);
  } catch (...) {
    answers_.add(Code::internal, false);  // the transport answers with this code
    throw;
  }
  if (!status.is_late) answers_.add(status.code, decider_.answer().overall() == RlsCode::over_limit);
  return status;
}

std::unique_ptr<LateBytes> RateLimitService::later() {
  return decider_.later<std::string_view>([this]() -> std::string_view {
    answers_.add(Code::ok, decider_.answer().overall() == RlsCode::over_limit);
    late_reply_.clear();
    encode(decider_.answer(), late_reply_);
    return late_reply_;
  });
}

CallStatus RateLimitService::answer(std::string_view request, std::uint64_t timeout_ms, std::string& reply) {
  if (request.size() > rls_message_bytes_max) {  // the transport may allow more
    error_ = fmt::format("expected a RateLimitRequest of at most {} bytes, found {}", rls_message_bytes_max,
                         request.size());
    return {.code = Code::invalid_argument, .message = error_};
  }
  if (auto decoded = decode(request, decider_.begin()); !decoded) {
    error_ = std::move(decoded.error());
    return {.code = Code::invalid_argument, .message = error_};
  }
  switch (decider_.decide(static_cast<std::uint32_t>(std::min<std::uint64_t>(timeout_ms, UINT32_MAX)))) {
    case RlsDecider::Outcome::invalid:
      return {.code = Code::invalid_argument, .message = decider_.error()};
    case RlsDecider::Outcome::failed:
      return {.code = Code::unavailable, .message = decider_.error()};
    case RlsDecider::Outcome::waits:
      return {.message = {}, .is_late = true};
    case RlsDecider::Outcome::answered:
      break;
  }
  encode(decider_.answer(), reply);
  return {};
}

}  // namespace starling::grpc
