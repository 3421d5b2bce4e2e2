/// Writes a decision as an HTTP response.
///
/// Status 200 allows and 429 denies. With `deny_status=403`, 403 denies, because nginx's auth_request turns
/// every other status into an error. Each gateway interprets the status in its own way; all of them accept
/// 200 and 403.
///
/// Headers in the chosen families report what is left, also for allowed requests. Two headers do not depend
/// on the families: `Retry-After` is on every denial, unless no retry can pass; `Starling-Learning: true` is
/// on every request that passed only because of learning mode. If a call has a lease, it is in the header
/// `Starling-Lease`. With `explain=1` the body lists every limit that applied.
///
/// A denial allocates no more memory than an allowed request, because under a flood denials are the usual
/// case.
#pragma once

#include <cstdint>
#include <forward_list>

#include "base/header_families.hpp"
#include "check/asker.hpp"
#include "check/denial_body.hpp"
#include "check/status_counts.hpp"
#include "frontend/check_service.hpp"
#include "frontend/policy_names.hpp"
#include "frontend/rate_limit_headers.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::check {

/// What the node has said to a check.
struct NodeAnswer {
  Decision decision;
  std::uint64_t waiting = 0;  ///< above 0: there is no decision yet, and the check waits under this number
  bool failed = false;        ///< deciding has failed, so `decision` lets the request pass
};

class DecisionWriter {
 public:
  /// `service` must outlive this. `families`: of the headers, unless a query chooses others.
  DecisionWriter(CheckService& service, HeaderFamilies families) : service_(service), headers_(families) {}

  void respond(const http::RequestView& request, const http::CheckQuery& query, const Asker& asker,
               const NodeAnswer& answer, http::Response& response);
  /// The response is sent when the node has decided the check that waits under this number.
  void respond_later(const http::RequestView& request, const http::CheckQuery& query, const Asker& asker,
                     std::uint64_t waiting, http::Response& response);
  /// A report is never denied, so it gets only the headers of a request that has passed.
  void respond_to_report(const http::CheckQuery& query, const Decision& decision, http::Response& response);

  /// Responses to gateways by status. Checks on the admin port are not counted.
  StatusCounts& answers() { return answers_; }
  const StatusCounts& answers() const { return answers_; }

 private:
  /// All of the response but its explanation.
  void write(const http::CheckQuery& query, const Decision& decision, DenialForm form,
             http::Response& response);
  void explain(const http::CheckQuery& query, const Asker& asker, const NodeAnswer& answer,
               http::Response& response);
  RateLimitHeaders& headers_for(const http::CheckQuery& query) {
    return query.families ? chosen_headers(*query.families) : headers_;
  }
  RateLimitHeaders& chosen_headers(HeaderFamilies families);

  CheckService& service_;
  RateLimitHeaders headers_;
  std::forward_list<RateLimitHeaders> chosen_headers_;  // for each set of families that queries have chosen
  PolicyNames names_;
  StatusCounts answers_;
  http::Response late_;
};

}  // namespace starling::check
