/// The gRPC method `ShouldRateLimit` of Envoy's Rate Limit Service (v3): decodes the request, asks the node
/// for a decision and encodes the answer.
///
/// Kuadrant's gateways use two more methods with the same messages, for costs that are known only after the
/// response: `CheckRateLimit` checks whether 1 more hit would pass, and `Report` counts what the call has
/// cost.
///
/// A request without a domain or descriptors, or without a readable message, gets INVALID_ARGUMENT. If the
/// decision fails, the answer is UNAVAILABLE, so that Envoy applies its own `failure_mode_deny`. An OK with
/// an empty message would let the request pass whatever that setting is.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "frontend/rls_decider.hpp"
#include "grpc/call_counts.hpp"
#include "grpc/method.hpp"

namespace starling::grpc {

class RateLimitService final : public UnaryMethod {
 public:
  /// `service` must outlive this.
  explicit RateLimitService(CheckService& service, HeaderFamilies families = header_families_default,
                            RlsUse use = RlsUse::decide)
      : use_(use), decider_(service, families, use) {}

  std::string_view path() const override {
    switch (use_) {
      case RlsUse::look:
        return "/kuadrant.service.ratelimit.v1.RateLimitService/CheckRateLimit";
      case RlsUse::report:
        return "/kuadrant.service.ratelimit.v1.RateLimitService/Report";
      case RlsUse::decide:
        break;
    }
    return "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
  }
  CallStatus call(std::string_view request, std::uint64_t timeout_ms, std::string& reply) override;
  std::unique_ptr<LateBytes> later() override;
  GivenLease lease() const override { return decider_.lease(); }
  /// `overall_code: OVER_LIMIT`. A client chooses the size of its headers, so an error would lift its limits.
  std::string_view reply_without_room() const override { return "\x08\x02"; }

  /// Requests that could not be decided, since the start.
  std::uint64_t failures() const { return decider_.failures(); }

  /// Answers by code, without those that the transport gave itself.
  const CallCounts& answers() const { return answers_; }

 private:
  CallStatus answer(std::string_view request, std::uint64_t timeout_ms, std::string& reply);

  RlsUse use_;
  RlsDecider decider_;
  std::string error_;
  std::string late_reply_;
  CallCounts answers_;
};

}  // namespace starling::grpc
