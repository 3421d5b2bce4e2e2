/// Decides an `RlsRequest` and makes the `RlsAnswer`: the common part of the gRPC method and `POST /json`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "frontend/check_service.hpp"
#include "frontend/given_leases.hpp"
#include "frontend/late_answer.hpp"
#include "frontend/rls_answer.hpp"
#include "frontend/rls_request.hpp"

namespace starling {

class RlsDecider {
 public:
  enum class Outcome : std::uint8_t {
    answered,
    waits,    ///< call `later`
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
  /// Decides and counts the request that was filled. `timeout_ms`: as in `Request`.
  Outcome decide(std::uint32_t timeout_ms = 0);
  /// For the request that waits. `write` makes an `Answer` of `answer()`, when that is for this request.
  template <class Answer, class Write>
  std::unique_ptr<LateAnswer<Answer>> later(Write write) {
    return std::make_unique<LateAnswer<Answer>>(service_, waiting_,
                                                [this, write, count = request_.descriptors_count()](
                                                    const Request&, const Decision& decision) -> Answer {
                                                  answer_.assign(decision, count, service_.decided_at());
                                                  return write();
                                                });
  }

  // Valid until the next `decide`.
  const RlsAnswer& answer() const { return answer_; }   ///< if it was answered
  std::string_view error() const { return error_; }     ///< for the client, if it was not
  std::uint64_t failures() const { return failures_; }  ///< since the start
  GivenLease lease() const { return {.lender = &service_, .text = answer_.lease()}; }

 private:
  Decision end_call(const Request& request, const CallReport& report);
  void decide_in_parts(const Request& request);
  Outcome fail(std::string_view what);

  CheckService& service_;
  RlsUse use_;
  RlsRequest request_;
  RlsAnswer answer_;
  std::string error_;
  std::uint64_t waiting_ = 0;
  std::uint64_t failures_ = 0;
};

}  // namespace starling
