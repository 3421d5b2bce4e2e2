/// Decides an `RlsRequest` and makes the `RlsAnswer`: the common part of the gRPC method and `POST /json`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "frontend/check_service.hpp"
#include "frontend/rls_answer.hpp"
#include "frontend/rls_request.hpp"

namespace starling {

class RlsDecider {
 public:
  enum class Outcome : std::uint8_t {
    answered,
    invalid,  ///< the request is malformed or incomplete
    failed,   ///< deciding failed; the service was notified, and the gateway chooses what to do
  };

  /// `service` must outlive this.
  RlsDecider(CheckService& service, HeaderFamilies families, RlsUse use = RlsUse::decide)
      : service_(service), use_(use), answer_(families) {}

  /// Returns an empty request, to be filled.
  RlsRequest& begin() {
    request_.clear();
    return request_;
  }
  /// Decides and counts the request that was filled.
  Outcome decide();

  // Valid until the next `decide`.
  const RlsAnswer& answer() const { return answer_; }   ///< if it was answered
  std::string_view error() const { return error_; }     ///< for the client, if it was not
  std::uint64_t failures() const { return failures_; }  ///< since the start

 private:
  Outcome fail(std::string_view what);

  CheckService& service_;
  RlsUse use_;
  RlsRequest request_;
  RlsAnswer answer_;
  std::string error_;
  std::uint64_t failures_ = 0;
};

}  // namespace starling
