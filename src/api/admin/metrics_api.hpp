/// Serves `--metrics-port`: the metrics of the admin API, and nothing else of it.
#pragma once

#include "admin/admin_api.hpp"

namespace starling::admin {

class MetricsApi final : public http::Handler {
 public:
  explicit MetricsApi(AdminApi& admin) : admin_(admin) {}

  void on_request(const http::RequestView& request, http::Response& response) override {
    if (request.path == "/metrics") return admin_.on_request(request, response);
    response.set_message(404, "expected /metrics; everything else is on --admin-port");
  }

 private:
  AdminApi& admin_;
};

}  // namespace starling::admin
