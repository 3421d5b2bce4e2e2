/// `POST /json`: Envoy's Rate Limit Service for clients that cannot use gRPC, compatible with Envoy's
/// reference service.
///
/// Status 200 allows and 429 denies. 400 means that the request is malformed or incomplete. 500 means that it
/// could not be decided; the gateway then chooses what to do. The request body is a `RateLimitRequest`, the
/// response body a `RateLimitResponse`. The headers for the end client are in the body and not on the
/// response, because the response goes to the gateway; only `Retry-After` is also on a 429. The Content-Type
/// of the request is ignored, as in the reference service, because `curl -d` sends a wrong one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "check/status_counts.hpp"
#include "frontend/rls_decider.hpp"
#include "http/handler.hpp"

namespace starling::check {

class RlsApi final : public http::Handler {
 public:
  /// `service` must outlive this.
  explicit RlsApi(CheckService& service, HeaderFamilies families = header_families_default)
      : decider_(service, families) {}

  std::size_t body_bytes_max(const http::RequestView& request) const override;
  void on_request(const http::RequestView& request, http::Response& response) override;

  /// Requests that could not be decided, since the start.
  std::uint64_t failures() const { return decider_.failures(); }

  /// Responses to gateways by status. Requests whose body was never complete are not counted.
  const StatusCounts& answers() const { return answers_; }

 private:
  void answer(const http::RequestView& request, http::Response& response);
  void write(http::Response& response) const;

  RlsDecider decider_;
  StatusCounts answers_;
  std::string arena_;
  http::Response late_;
};

}  // namespace starling::check
