/// `/v1/bans` on the admin port: who is banned, and lifting a ban.
///
/// GET with an optional `rule=NAME`. DELETE {"rule": "login", "match": {"client_ip": "192.0.2.7"}}, with the
/// same rights as an override.
#pragma once

#include <string_view>

#include "admin/access.hpp"
#include "admin/admin_service.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::admin {

class BansApi {
 public:
  static constexpr std::string_view path = "/v1/bans";

  /// `service` and `access` must outlive this.
  BansApi(AdminService& service, const Access& access) : service_(service), access_(access) {}

  /// 0 if the request is refused because of its headers.
  std::size_t body_bytes_max(const http::RequestView& request) const {
    return request.method == "DELETE" && !access_.refusal_to_change(request) ? 16'384 : 0;
  }
  void on_request(const http::RequestView& request, http::Response& response);

 private:
  AdminService& service_;
  const Access& access_;
  http::QueryScratch scratch_;
};

}  // namespace starling::admin
