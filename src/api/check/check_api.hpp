/// The check API: `ANY /v1/check[/*]`, where gateways ask whether a request may pass.
///
/// A check has three steps. `QueryReader` reads what is asked, the node decides, and `DecisionWriter` writes
/// the response. Status 200 allows, and 429 denies.
///
/// If deciding itself fails, the request passes as in learning mode: an internal error blocks no traffic.
///
/// `report_api.hpp` serves `POST /v1/report`. What only single gateways and clients need is in
/// `gateway_quirks.hpp`.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/header_families.hpp"
#include "check/asker.hpp"
#include "check/attribute_sources.hpp"
#include "check/decision_writer.hpp"
#include "check/query_reader.hpp"
#include "frontend/check_service.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::check {

class CheckApi final : public http::Handler {
 public:
  /// `service` must outlive this.
  explicit CheckApi(CheckService& service, HeaderFamilies families = header_families_default,
                    AttributeSources sources = {})
      : service_(service), reader_(service, std::move(sources)), writer_(service, families) {}

  /// The check of a gateway. Responds with 404 to any path for which `is_check_path` is false.
  void on_request(const http::RequestView& request, http::Response& response) override;

  /// The same check for an operator, on the admin port. Only the query is used: the operator's own address
  /// and headers must not become attributes and be counted. With `not_counted`, a reason, it only looks and
  /// says so.
  void on_question_by_hand(const http::RequestView& request, http::Response& response,
                           std::string_view not_counted = {});

  /// Checks that passed because deciding failed, since the start.
  std::uint64_t failures() const { return failures_; }

  // Reports use these too, so that the node has one set of figures about both.
  QueryReader& reader() { return reader_; }
  const QueryReader& reader() const { return reader_; }
  DecisionWriter& writer() { return writer_; }
  const DecisionWriter& writer() const { return writer_; }

 private:
  /// Returns false if the request has to wait in a queue, and to ask again.
  bool check(const http::RequestView& request, const Asker& asker, http::Response& response);
  NodeAnswer decide(const http::CheckQuery& query, const Asker& asker);
  /// Sets `waiting` as `CheckService::decide_or_wait` does.
  Decision ask_node(const Request& request, const Asker& asker, std::uint64_t& waiting);

  CheckService& service_;
  QueryReader reader_;
  DecisionWriter writer_;
  std::uint64_t failures_ = 0;
};

}  // namespace starling::check
