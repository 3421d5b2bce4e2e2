#include "check/gateway_api.hpp"

#include <fmt/format.h>

#include "base/shown_text.hpp"
#include "check/paths.hpp"

namespace starling::check {
namespace {

constexpr std::string_view json_path = "/json";
constexpr std::string_view health_path = "/healthcheck";

}  // namespace

std::size_t GatewayApi::body_bytes_max(const http::RequestView& request) const {
  if (is_check_path(request.path)) return check_.body_bytes_max(request);
  return request.path == json_path ? rls_.body_bytes_max(request) : 0;
}

void GatewayApi::on_request(const http::RequestView& request, http::Response& response) {
  if (is_check_path(request.path)) return check_.on_request(request, response);
  if (request.path == json_path) return rls_.on_request(request, response);
  if (request.path == report_path) return reports_.on_request(request, response);
  if (request.path == renew_path) return reports_.on_renewal(request, response);
  if (request.path == health_path) return answer_health(request, response);
  response.set_message(404, fmt::format("expected /v1/check, {}, {}, {} or {}, found {}", report_path,
                                        renew_path, json_path, health_path, in_quotes(request.path)));
}

void GatewayApi::answer_health(const http::RequestView& request, http::Response& response) const {
  if (request.method != "GET" && request.method != "HEAD") {
    response.set_message(405, "expected GET or HEAD").add_header("Allow", "GET, HEAD");
    return;
  }
  if (service_.ready()) {
    response.set_text("OK");
    return;
  }
  response.set_status(500).set_text(
      "not ready: the node is still receiving its peers' counts, or it is shutting down\n");
}

}  // namespace starling::check
