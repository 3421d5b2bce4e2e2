/// Handles all requests on the check port: checks, reports, renewals, `POST /json` and `GET /healthcheck`.
///
/// The health check works like that of Envoy's reference service. It responds with 200 while gateways should
/// use this node. It responds with 500 until the node has the peers' counts, and from the moment that it
/// shuts down.
#pragma once

#include <cstddef>

#include "check/check_api.hpp"
#include "check/report_api.hpp"
#include "check/rls_api.hpp"
#include "frontend/check_service.hpp"
#include "http/handler.hpp"

namespace starling::check {

class GatewayApi final : public http::Handler {
 public:
  /// The arguments must outlive this object.
  GatewayApi(CheckService& service, CheckApi& check, RlsApi& rls)
      : service_(service), check_(check), reports_(service, check.reader(), check.writer()), rls_(rls) {}

  std::size_t body_bytes_max(const http::RequestView& request) const override;
  void on_request(const http::RequestView& request, http::Response& response) override;

 private:
  void answer_health(const http::RequestView& request, http::Response& response) const;

  CheckService& service_;
  CheckApi& check_;
  ReportApi reports_;
  RlsApi& rls_;
};

}  // namespace starling::check
