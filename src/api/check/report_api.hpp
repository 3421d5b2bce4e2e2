/// `POST /v1/report`, where gateways tell a cost that is known only after the response, such as tokens or
/// bytes. Before the request, they send `/v1/check?hits=0`.
///
/// A report takes the same query and headers as a check. It counts `hits` in every limit that matches, also
/// beyond the limit. A negative number gives hits back. With `starling-lease` in its query, a report ends
/// that call instead of naming a caller (`frontend/call_report.hpp`).
///
/// A valid report gets status 200, unless it could not be counted.
///
/// `POST /v1/renew` takes the same lease, and tells that its call still runs.
#pragma once

#include <optional>
#include <span>

#include "check/decision_writer.hpp"
#include "check/query_reader.hpp"
#include "frontend/call_report.hpp"
#include "frontend/check_service.hpp"
#include "http/handler.hpp"

namespace starling::check {

class ReportApi {
 public:
  /// All must outlive this.
  ReportApi(CheckService& service, QueryReader& reader, DecisionWriter& writer)
      : service_(service), reader_(reader), writer_(writer) {}

  void on_request(const http::RequestView& request, http::Response& response);
  /// A renewal is no request of a client, so the metrics of requests leave it out.
  void on_renewal(const http::RequestView& request, http::Response& response);

 private:
  void route(const http::RequestView& request, http::Response& response);
  void end_call(std::span<const Entry> parameters, http::Response& response);
  /// `has_hits`: the query names `hits` itself.
  void charge_caller(const http::RequestView& request, bool has_hits, http::Response& response);
  /// Moves the amounts with a unit from the entries of `query` to the result.
  CallReport take_amounts(http::CheckQuery& query, bool has_hits);
  /// Returns nothing if the node has failed.
  std::optional<Decision> count(const http::CheckQuery& query, const CallReport& amounts);
  std::optional<Decision> count(const Request& report, const TokenUsage& usage);

  CheckService& service_;
  QueryReader& reader_;
  DecisionWriter& writer_;
};

}  // namespace starling::check
